//! Recognises passwords and other secrets: by the name of their variable, or by the text around them.

const PARTS: [&str; 8] =
    ["PASSW", "PASSPHRASE", "PASSCODE", "SECRET", "APIKEY", "AUTHTOKEN", "MASTERAUTH", "CREDENTIAL"];
const WORDS: &str = "PASS PSK PSWD PW PWD TOKEN";
const LAST_WORDS: &str = "AUTH AUTHKEY COOKIE JWT KEY KEYS MASTERKEY PEPPER PIN PRIVATEKEY SALT";
/// With one of these words, a variable is only a setting about a secret, such as `PASSWORD_MIN_LENGTH`.
const SETTINGS: &str = "ALGORITHM ALLOW AUTHENTICATION BYPASS DAYS DIR DISABLE DISABLED ENABLE ENABLED ENDPOINT EXPIRATION \
    EXPIRE EXPIRES EXPIRY FOLDER HEADER LENGTH LIFETIME LIMIT LOCATION MAX METHOD MIN PATH POLICY PREFIX PUBLIC \
    PUBLISHABLE RANDOM REQUIRED RESET TIMEOUT TTL TYPE USE";
const LAST_SETTINGS: &str = "EMAIL FILE HOST ID LOGIN MODE NAME PORT URI URL USER USERNAME";
/// A container that lacks a key for one of these providers only lacks a feature.
const PROVIDERS: &str = "ANTHROPIC AWS AZURE CAPTCHA CLOUDFLARE DEEPL DISCORD FACEBOOK GEMINI GITHUB GOOGLE GROQ HCAPTCHA \
    HF LICENSE MAILGUN MAPBOX MAXMIND MISTRAL OPENAI OPENROUTER POSTHOG POSTMARK RECAPTCHA RESEND SENDGRID SLACK STRIPE \
    TELEGRAM TMDB TWILIO TWITTER UNSPLASH";
/// A container logs in to these servers. Their password is optional while their other settings are missing too.
const SERVERS: &str = "EMAIL IMAP LDAP MAIL MAILER OAUTH OAUTH2 OIDC OPENID S3 SMTP SSO";

/// Splits `DB_PASS`, `db-pass` and `dbPass` alike.
fn words(name: &str) -> Vec<String> {
    let (mut spaced, mut previous) = (String::new(), ' ');
    for c in name.chars() {
        spaced.extend((c.is_uppercase() && previous.is_lowercase()).then_some(' '));
        spaced.push(if c.is_alphanumeric() { c.to_ascii_uppercase() } else { ' ' });
        previous = c;
    }
    spaced.split_whitespace().filter(|it| it.parse::<u8>().is_err()).map(str::to_owned).collect()
}

fn is_among(list: &str, word: &str) -> bool {
    list.split(' ').any(|it| it == word)
}

fn has_any(words: &[String], list: &str) -> bool {
    words.iter().any(|it| is_among(list, it))
}

pub(super) fn is_secret_name(name: &str) -> bool {
    let words = words(name);
    let Some(last) = words.last().filter(|_| name != "PWD") else { return false };
    let is_password = |word: &String| word.ends_with("PASS") || PARTS.iter().any(|it| word.contains(it));
    // `TLS_KEY` is a path, `SMTP_AUTH` and `SECURE_COOKIE` are flags, and `CAPTCHA_SITE_KEY` is public.
    let is_key = is_among(LAST_WORDS, last)
        && !has_any(&words, "SITE SMTP SSL TLS")
        && !(last == "COOKIE" && has_any(&words, "SECURE"));
    let is_setting = is_among(LAST_SETTINGS, last)
        || last.ends_with("FILE")
        || last == "SECURE"
        || (has_any(&words, SETTINGS) && (!last.contains("PASSW") || has_any(&words, "ALLOW DISABLE ENABLE RANDOM")));
    (words.iter().any(is_password) || has_any(&words, WORDS) || is_key) && !is_setting
}

/// Whether a container works safely without the secret `name`. `variables` has the name of each of its variables, and
/// whether it is set.
pub(super) fn is_optional(name: &str, variables: &[(&str, bool)]) -> bool {
    let own = words(name);
    let is_unused = |server: &String| {
        let settings = || variables.iter().filter(|(it, _)| !is_secret_name(it) && words(it).contains(server));
        // A port or a sender often has a default, and a relay needs no login.
        let lacks = |kinds| settings().any(|(it, is_set)| !is_set && has_any(&words(it), kinds));
        lacks("ADDRESS BUCKET DN ENDPOINT HOST ID LOGIN SERVER URI URL USER USERNAME")
            || settings().all(|(_, is_set)| !is_set) && settings().count() > 0
    };
    let is_key_of_provider = has_any(&own, PROVIDERS) && !own.iter().any(|it| it.contains("PASS"));
    !has_any(&own, "ADMIN ROOT WEBHOOK")
        && (is_key_of_provider || own.iter().any(|it| is_among(SERVERS, it) && is_unused(it)))
}

/// False for flags and paths.
pub(super) fn can_be_secret(value: &str) -> bool {
    let is_flag = is_among("0 1 false no none null off on true yes", &value.to_ascii_lowercase());
    !value.is_empty() && !is_flag && !["/run/", "/etc/", "./"].iter().any(|it| value.starts_with(it))
}

/// Whether a text has a URL such as `postgres://app:PASSWORD@db`.
pub(super) fn has_url_with_password(text: &str) -> bool {
    let logins = text.split("://").skip(1).filter_map(|it| it.split(['/', ' ']).next()?.rsplit_once('@'));
    logins.filter_map(|(login, _)| login.split_once(':')).any(|(_, password)| !password.is_empty())
}

/// Whether a password comes after this text, as after `--requirepass ` or `password=`.
pub(super) fn follows(text: &str) -> bool {
    let text = text.replace(['"', '\''], "").replace(" = ", "=").replace(" =", "=");
    let (earlier, word) = text.rsplit_once(char::is_whitespace).unwrap_or(("", &text));
    let previous = earlier.split_whitespace().next_back().unwrap_or_default();
    let key = word.rfind(['=', ':']).and_then(|end| word[..end].rsplit(|c| "=:&?;,{/.".contains(c)).next());
    let is_value = !word.starts_with('-') && !word.contains('=');
    let runs = |programs: [&str; 2]| programs.iter().any(|it| earlier.contains(it));
    key.is_some_and(is_secret_name)
        || (is_value && !previous.trim_end_matches('=').contains(['=', '/']) && is_secret_name(previous))
        || (word.starts_with("-p") && runs(["mysql", "mariadb"]))
        || (is_value && previous == "-a" && runs(["redis", "valkey"]))
}

/// The positions of the arguments that are a password or contain one. A variable or a path stands for none.
pub(crate) fn in_arguments<'a>(arguments: impl IntoIterator<Item = &'a str>) -> Vec<usize> {
    let mut earlier = String::new();
    let has_password = |(_, argument): &(usize, &str)| {
        argument.split(' ').fold(has_url_with_password(argument), |found, word| {
            let value = word.split_once('=').map_or(word, |(_, value)| value);
            let is_literal =
                can_be_secret(value) && !value.trim_start_matches(['"', '\'']).starts_with(['$', '-', '/']);
            // Only an option takes the next word as its value.
            let is_marked =
                word.contains('=') || earlier.trim_end().rsplit(' ').next().is_some_and(|it| it.starts_with('-'));
            let is_password = is_literal && is_marked && follows(&format!("{earlier}{word}"));
            earlier.extend([word, " "]);
            found || is_password
        })
    };
    arguments.into_iter().enumerate().filter(has_password).map(|(index, _)| index).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_recognised_by_their_names_but_settings_about_them_are_not() {
        let secrets = "POSTGRES_PASSWORD dbPass DBPASS PIHOLE_PW MYSQL_PWD SECRET_KEY_BASE MEILI_MASTER_KEY ADMIN_TOKEN \
            NEO4J_AUTH PASSWORD_HASH RABBITMQ_ERLANG_COOKIE APP_KEY_2 SITE_PASSWORD SITE_PASS WORDPRESS_SECURE_AUTH_SALT --requirepass";
        assert_eq!(secrets.split(' ').find(|it| !is_secret_name(it)), None);
        let others = "PWD TZ POSTGRES_PASSWORD_FILE MARIADB_RANDOM_ROOT_PASSWORD ALLOW_EMPTY_PASSWORD SMTP_AUTH TLS_KEY \
            PASSWORD_MIN_LENGTH OIDC_TOKEN_URL AWS_ACCESS_KEY_ID VAPID_PUBLIC_KEY KEYCLOAK_HOSTNAME SECRETS_DIR MAX_TOKENS \
            SECURE_COOKIE CAPTCHA_SITE_KEY";
        assert_eq!(others.split(' ').find(|it| is_secret_name(it)), None);
    }

    #[test]
    fn a_password_among_arguments_is_found_but_a_variable_or_a_path_is_not() {
        assert_eq!(
            in_arguments(["serve", "--requirepass", "x", "--admin-token=y", "db://a:b@c", "a --password z"]),
            [2, 3, 4, 5]
        );
        let harmless =
            ["token", "run", "--password", "$A", "--key", "/keys/a", "--no-password", "--auth=off", "a --pass \"$B\""];
        assert_eq!(in_arguments(harmless), [0; 0]);
    }
}
