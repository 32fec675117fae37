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

    let overruled = baton("cluster status --context baton-2", &[("BATON_CERTS", &format!("{home}/baton"))]);
    assert!(overruled.stdout.contains("person/ana") && overruled.stderr.contains("takes precedence"));

    baton("context use baton", &[]).success();
    baton("context use nowhere", &[]).fails_with(4, "there is no context `nowhere`");
    baton(&format!("context use ../up --servers {}", first.servers()), &[]).fails_with(2, "cannot name");
    assert_eq!(user("", &[]), "person/ana");
    baton(&format!("context use root --certs {}", second.certs_of("admin")), &[]).success();
    assert_eq!(user("", &[]), "person/admin");
    std::fs::remove_dir_all(format!("{home}/baton/contexts/root")).expect("the context");
    baton("cluster status", &[]).fails_with(4, "there is no context `root`");
}
