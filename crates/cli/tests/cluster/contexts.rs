//! One login for each cluster.

use crate::support::{Cluster, run_baton};

#[test]
fn two_clusters_of_the_same_name_keep_their_logins() {
    let [first, second] = [(); 2].map(|()| Cluster::start_secured("", &[]));
    let home = first.file("config");
    let baton = |line: &str, variables: &[(&str, &str)]| {
        run_baton(
            &Vec::from_iter(line.split(' ')),
            &[&[("XDG_CONFIG_HOME", home.as_str())], variables].concat(),
        )
    };
    let user = |flags: &str, variables: &[(&str, &str)]| {
        baton(&format!("cluster status -o json{flags}"), variables).success().json()["user"].clone()
    };
    let login = |cluster: &Cluster, name| {
        format!("login {}", cluster.invitation(&["--person", name, "--role", "viewer"]))
    };
    baton(&login(&first, "ana"), &[]).success();
    baton(&format!("{} --context baton", login(&second, "ana")), &[]).fails_with(2, "another cluster");
    baton(&login(&second, "ben"), &[]).success();
    assert_eq!(baton("context list -o name", &[]).stdout, "baton\nbaton-2\n");
    assert!(baton("cluster status", &[]).stdout.starts_with("cluster baton-2, as person/ben\n"));
    assert_eq!(user("", &[("BATON_CONTEXT", "baton")]), "person/ana");
    assert_eq!(user(" --context baton-2", &[("BATON_CONTEXT", "baton")]), "person/ben");

    let certs = format!("{home}/baton");
    let exported = [("BATON_CERTS", certs.as_str()), ("BATON_SERVERS", &first.servers())];
    assert_eq!(user(" --context baton-2", &exported), "person/ben");
    assert_eq!(user(&format!(" --certs {certs}"), &[("BATON_CONTEXT", "baton-2")]), "person/ana");
    baton(&format!("automation on --context baton-2 --certs {certs}"), &[]).fails_with(2, "names both");
    baton("automation on", &[exported[1], ("BATON_CONTEXT", "baton-2")]).fails_with(2, "names both");
    let suggests =
        |flag: &str| baton(&format!("run start missing{flag}"), &[("BATON_CONTEXT", "baton")]).stderr;
    assert!(suggests(" --context baton-2").contains("add `--context baton-2` to the commands above"));
    assert!(!suggests(" --context baton").contains("--context"));
    baton("automation on --context=", &exported).fails_with(2, "--context is empty");
    for chosen in [&b"\n"[..], b"\xff\xfeb\0"] {
        std::fs::write(format!("{certs}/context"), chosen).expect("the file");
        baton("automation on", &[]).fails_with(2, "is empty, unreadable or not UTF-8");
    }

    baton("context use baton", &[]).success();
    baton("context use nowhere", &[]).fails_with(4, "there is no context `nowhere`");
    baton(&format!("context use ../up --servers {}", first.servers()), &[]).fails_with(2, "cannot name");
    assert_eq!(user("", &[]), "person/ana");
    baton(&format!("context use root --certs {}", second.certs_of("admin")), &[]).success();
    assert_eq!(user("", &[]), "person/admin");
    std::fs::remove_dir_all(format!("{home}/baton/contexts/root")).expect("the context");
    baton("cluster status", &[]).fails_with(4, "there is no context `root`");
}
