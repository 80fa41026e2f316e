//! Simulates how `PostgreSQL` loads `pg_hba.conf` when it starts. One invalid line keeps it from starting.

use std::collections::BTreeMap;
use std::net::Ipv6Addr;

const LDAP_SEARCH: [&str; 5] =
    ["ldapbasedn", "ldapbinddn", "ldapbindpasswd", "ldapsearchattribute", "ldapsearchfilter"];

/// A word of a line. In quotes, `@` has no special meaning.
#[derive(Default)]
struct Token {
    text: String,
    is_quoted: bool,
}

/// Whether the major `version` accepts `text`. `has_file` looks up a file that a line refers to.
pub(super) fn is_valid(text: &str, version: u32, has_file: impl Fn(&str) -> bool) -> bool {
    text.replace("\\\n", "").lines().map(fields).filter(|fields| !fields.is_empty()).all(|fields| {
        let mut lists = fields.iter().flatten().filter(|it| !it.is_quoted).filter_map(|it| it.text.strip_prefix('@'));
        match (single(fields.first()), single(fields.get(1))) {
            (Some("include"), Some(file)) if version >= 16 && fields.len() == 2 => has_file(file),
            (Some("include_if_exists" | "include_dir"), Some(_)) if version >= 16 && fields.len() == 2 => true,
            _ => lists.all(|file| file.is_empty() || has_file(file)) && check_rule(&fields, version).is_some(),
        }
    })
}

/// The fields of a line. Each is a list of words with commas between them.
fn fields(line: &str) -> Vec<Vec<Token>> {
    let (mut fields, mut token) = (Vec::<Vec<Token>>::new(), None::<Token>);
    let (mut in_quotes, mut continues_list) = (false, false);
    for c in line.chars().chain(['\n']) {
        if c == '"' {
            in_quotes = !in_quotes;
            token.get_or_insert(Token { text: String::new(), is_quoted: true });
        } else if c != '\n' && (in_quotes || !" \t\r,#".contains(c)) {
            token.get_or_insert_default().text.push(c);
        } else {
            if let Some(token) = token.take() {
                match fields.last_mut().filter(|_| continues_list) {
                    Some(list) => list.push(token),
                    None => fields.push(vec![token]),
                }
                continues_list = c == ',';
            }
            if c == '#' {
                break;
            }
        }
    }
    fields
}

fn single(field: Option<&Vec<Token>>) -> Option<&str> {
    field.filter(|list| list.len() == 1).map(|list| list[0].text.as_str())
}

fn check_rule(fields: &[Vec<Token>], version: u32) -> Option<()> {
    let kind = single(fields.first())?;
    let mut rest = fields.iter().skip(3);
    if kind != "local" {
        ["host", "hostssl", "hostnossl", "hostgssenc", "hostnogssenc"].contains(&kind).then_some(())?;
        let address = single(rest.next())?;
        match address.split_once('/') {
            Some((ip, prefix)) => (prefix.parse::<u32>().ok()? <= bits(ip)?).then_some(())?,
            None if bits(address).is_some() => (bits(single(rest.next())?) == bits(address)).then_some(())?,
            None => {}
        }
    }
    let method = single(rest.next())?;
    let options: BTreeMap<&str, &str> = rest.flatten().map(|it| it.text.split_once('=')).collect::<Option<_>>()?;
    let has = |name: &str| options.contains_key(name);
    let is_usable = match method {
        "trust" | "reject" | "password" | "md5" | "scram-sha-256" | "ident" | "pam" => true,
        "peer" => kind == "local",
        "gss" => kind != "local",
        "cert" => kind == "hostssl",
        "radius" => has("radiusservers") && has("radiussecrets"),
        "oauth" => version >= 18 && has("issuer") && has("scope"),
        "ldap" if has("ldapprefix") || has("ldapsuffix") => !LDAP_SEARCH.into_iter().any(has),
        "ldap" => (has("ldapbasedn") || has("ldapurl")) && !(has("ldapsearchattribute") && has("ldapsearchfilter")),
        _ => false,
    };
    (is_usable && options.iter().all(|(name, value)| accepts_option((kind, method), name, value, version)))
        .then_some(())
}

fn accepts_option((kind, method): (&str, &str), name: &str, value: &str, version: u32) -> bool {
    match name {
        "map" => ["ident", "peer", "gss", "cert", "oauth"].contains(&method),
        "clientcert" => {
            kind == "hostssl" && (version < 14 || value == "verify-full" || (value == "verify-ca" && method != "cert"))
        }
        "clientname" => kind == "hostssl" && ["CN", "DN"].contains(&value),
        "pamservice" | "pam_use_hostname" => method == "pam",
        "include_realm" | "krb_realm" => method == "gss",
        "ldapurl" => method == "ldap" && ["ldap://", "ldaps://"].iter().any(|it| value.to_lowercase().starts_with(it)),
        "ldapport" => method == "ldap" && value.trim_start_matches('0').starts_with(|c: char| c.is_ascii_digit()),
        "ldaptls" | "ldapscheme" | "ldapserver" | "ldapprefix" | "ldapsuffix" => method == "ldap",
        "radiusservers" | "radiusports" | "radiussecrets" | "radiusidentifiers" => method == "radius",
        "issuer" | "scope" | "validator" | "delegate_ident_mapping" => method == "oauth",
        _ => method == "ldap" && LDAP_SEARCH.contains(&name),
    }
}

/// The length of a numeric address. The C library also accepts short and octal forms, such as `10.0` and `010.0.0.0`.
fn bits(address: &str) -> Option<u32> {
    if address.split('%').next()?.parse::<Ipv6Addr>().is_ok() {
        return Some(128);
    }
    (address.split('.').count() <= 4 && address.split('.').all(|part| part.parse::<u8>().is_ok())).then_some(32)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_server_starts_with_the_same_lines_as_the_real_one() {
        let recorded = include_str!("../../../../tests/samples/postgresql/access.tsv");
        for (result, line) in recorded.lines().map(|line| line.split_once('\t').unwrap()) {
            let text = format!("# comment\n\nlocal all postgres peer\n{line}\n");
            assert_eq!(is_valid(&text, 15, |_| false), result == "starts", "{line}");
        }
        assert!(is_valid("include other.conf\nhost @names all all md5\n", 16, |_| true));
    }
}
