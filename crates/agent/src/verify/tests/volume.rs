use brick::volfile::{CLIENT, Graph, REPLICATE, Translator};

use crate::verify::volume::{are_both_current, trees_of};

#[test]
fn an_arbiter_has_no_data_and_a_thin_arbiter_is_no_replica() {
    let names = ["a", "b", "c"].map(str::to_owned);
    let has_data = |option| {
        let mut replicate = Translator::new("set", REPLICATE, &names);
        replicate.set(option, "1");
        let graph = Graph(names.iter().map(|it| Translator::new(it, CLIENT, &[])).chain([replicate]).collect());
        trees_of(&graph)[0].iter().map(|it| it.has_data).collect::<Vec<_>>()
    };
    assert_eq!(has_data("other"), [true, true, true]);
    assert_eq!(has_data("arbiter-count"), [true, true, false]);
    assert_eq!(has_data("thin-arbiter"), [true, true]);
}

#[test]
fn lockstep_is_settled_only_if_both_nodes_report_it() {
    let line = |holder: &str, unclean: bool| {
        let report = format!("a1.b.5.2,-,5,{holder},1700000000,full,naming,false,{unclean},false,false,false,false,-");
        format!("name=\"lockstep-data\" host=\"node01\" value=\"{report}\"\n")
    };
    let others = [line("both", false), line("both", true), line("node02@9f3c", false), String::new()];
    assert_eq!(others.map(|it| are_both_current(&(line("both", false) + &it))), [true, false, false, false]);
}
