//! Gets certificates from the cluster: the first one for an invitation, and new ones in time.

use std::time::Duration;

use baton_api::operator_client::OperatorClient;
use baton_api::{EnrollRequest, Enrolled, GetProviderRequest, IdentityProvider, RenewCertificateRequest};
use baton_transport::connect::{Connect, endpoint, root_cause};
use time::OffsetDateTime;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status};

use crate::Error;
use crate::authority::{CertifiedKey, create_key_and_request, create_request_for_key, host, hosts};
use crate::connect::Tls;
use crate::credentials::Credentials;
use crate::folder::{CERTIFICATE, Folder, INVITATION, KEY, ROOT};
use crate::invitation::{Invitation, digest_of};
use crate::name::{Name, VerifiedIdentity};
use crate::oidc::Provider;

/// How long a coordinator may take to answer.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// How often to retry during an election, and the pause between two tries.
const MAX_ELECTION_TRIES: u32 = 10;
const ELECTION_RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// How often to check whether a certificate must be renewed.
const CHECK_INTERVAL: Duration = Duration::from_secs(600);

/// Whether a third of a certificate's lifetime has passed.
pub fn is_due(proven: &VerifiedIdentity, now_s: i64) -> bool {
    now_s - proven.made_s >= (proven.ends_s - proven.made_s) / 3
}

fn now_s() -> i64 {
    OffsetDateTime::now_utc().unix_timestamp()
}

/// Uses an invitation, and fills the folder with the certificate. If the same invitation has filled it before, it is left as
/// it is, so a command line can be used again.
///
/// # Errors
/// If no coordinator can be reached, or the invitation was used before.
pub async fn enroll(folder: &Folder, invitation: &Invitation) -> Result<Credentials, Error> {
    let used = digest_of(&invitation.secret);
    if !folder.is_filled() || folder.read(INVITATION).is_ok_and(|before| before != used) {
        fill_folder(folder, invitation, invitation.secret.clone(), String::new()).await?;
        folder.write(INVITATION, &used)?;
    }
    Credentials::open(folder.clone())
}

/// Asks the cluster for its identity provider.
///
/// # Errors
/// If no coordinator can be reached, or the cluster has no provider.
pub async fn provider(cluster: &str, root: &str, servers: &[String]) -> Result<Provider, Error> {
    let connect = Tls::new(Credentials::without_certificate(cluster, root)?);
    let mut last = Error("no coordinator is named".to_owned());
    for server in servers {
        match fetch_provider(&connect, server).await {
            Ok(found) if found.issuer.is_empty() => {
                let text = "this cluster has no identity provider; ask an administrator for an invitation";
                return Err(Error(text.to_owned()));
            }
            Ok(IdentityProvider { issuer, client, groups }) => {
                return Ok(Provider { issuer, client, groups });
            }
            Err(error) => last = error,
        }
    }
    Err(last)
}

async fn fetch_provider(connect: &Tls, server: &str) -> Result<IdentityProvider, Error> {
    let failed = |why: String| Error(format!("{server} did not name its identity provider: {why}"));
    let endpoint =
        Endpoint::from_shared(format!("http://{server}")).map_err(|error| failed(error.to_string()))?;
    let channel = connect.connect(&endpoint.connect_timeout(REQUEST_TIMEOUT).timeout(REQUEST_TIMEOUT)).await;
    let mut operator = OperatorClient::new(channel.map_err(|error| failed(root_cause(&error)))?);
    let answer = operator.get_provider(GetProviderRequest {}).await;
    answer.map(tonic::Response::into_inner).map_err(|status| failed(status.message().to_owned()))
}

/// Exchanges an ID token for a certificate, and stores it in the folder.
///
/// # Errors
/// If no coordinator can be reached, or the token is not valid.
pub async fn enroll_with_token(
    folder: &Folder,
    known: &Invitation,
    token: String,
) -> Result<Credentials, Error> {
    fill_folder(folder, known, String::new(), token).await
}

/// Gets the first certificate, for an invitation's secret or for an ID token. The other one is empty.
async fn fill_folder(
    folder: &Folder,
    known: &Invitation,
    secret: String,
    token: String,
) -> Result<Credentials, Error> {
    let connect = Tls::new(Credentials::without_certificate(&known.cluster, &known.root)?);
    let (key, request) = create_key_and_request()?;
    let request = CertificateRequest::Enroll(EnrollRequest { secret, request, token });
    let answer = request_certificate(&connect, &known.servers, &request).await?;
    folder.write(ROOT, &known.root)?;
    folder.keep_servers(&known.servers)?;
    keep_answer(folder, answer, key)?;
    Credentials::open(folder.clone())
}

/// Stores a new certificate, and where to ask for the next one.
fn keep_answer(folder: &Folder, (server, enrolled): (String, Enrolled), key: String) -> Result<(), Error> {
    let Enrolled { certificates, servers: members, .. } = enrolled;
    folder.keep(&CertifiedKey { certificates, key })?;
    // A caller behind a proxy or a tunnel may be unable to reach the members' own addresses.
    let is_direct = members.contains(&server);
    folder.keep_servers(&if is_direct { members } else { folder.servers_after(&[server]) })
}

/// Puts a new certificate with a new key into the folder. It asks these coordinators, and then those that the folder
/// has. A coordinator signs its own certificate instead.
///
/// # Errors
/// If no coordinator can be reached, or the certificate is no longer valid.
pub async fn renew(credentials: &Credentials, servers: &[String]) -> Result<(), Error> {
    let (folder, own) = (credentials.folder(), credentials.own());
    if let Some(VerifiedIdentity { name: Name::Coordinator(id), cluster, .. }) = &own {
        let known = hosts(&folder.read(CERTIFICATE)?, cluster)?;
        return folder.keep(&folder.authority(cluster)?.coordinator(*id, &known)?);
    }
    let (key, request, connect) = match own.filter(|own| own.ends_s <= now_s()) {
        // An expired certificate fails the handshake, but its key still proves who is asking.
        Some(own) => {
            let (key, expired) = (folder.read(KEY)?, folder.read(CERTIFICATE)?);
            let request = RenewCertificateRequest { request: create_request_for_key(&key)?, expired };
            let anonymous = Credentials::without_certificate(&own.cluster, &folder.read(ROOT)?)?;
            (key, request, Tls::new(anonymous))
        }
        None => {
            let (key, request) = create_key_and_request()?;
            let request = RenewCertificateRequest { request, expired: String::new() };
            (key, request, Tls::new(credentials.clone()))
        }
    };
    let servers = folder.servers_after(servers);
    let answer = request_certificate(&connect, &servers, &CertificateRequest::Renew(request)).await?;
    keep_answer(&folder, answer, key)
}

/// Renews a certificate whenever a third of its time is over. Never returns.
pub async fn keep_renewed(credentials: Credentials, servers: Vec<String>) {
    loop {
        if credentials.own().is_some_and(|own| is_due(&own, now_s())) {
            match renew(&credentials, &servers).await {
                Ok(()) => tracing::info!("the certificate was renewed"),
                Err(error) => tracing::warn!(%error, "the certificate cannot be renewed yet"),
            }
        }
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}

/// Like [`keep_renewed`], for a coordinator, which signs its own certificate. `address` is where others reach it.
/// Problems are reported at once, not when the certificate is due. Never returns.
pub async fn keep_signing(credentials: Credentials, address: String) {
    let mut last_logged = String::new();
    loop {
        if let Some(own) = credentials.own() {
            let folder = credentials.folder();
            match folder.check_writable().and_then(|()| renew_own(&folder, &own, host(&address))) {
                Ok(false) => {}
                Ok(true) => tracing::info!("the certificate was renewed"),
                Err(error) => {
                    let text = describe_renewal_failure(&folder, &own, &error);
                    if text != last_logged {
                        tracing::error!("{text}");
                        last_logged = text;
                    }
                }
            }
        }
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}

/// Renews a coordinator's certificate if a third of its lifetime has passed, or if it lacks the host. Returns whether
/// it did.
fn renew_own(folder: &Folder, own: &VerifiedIdentity, host: Option<String>) -> Result<bool, Error> {
    let Name::Coordinator(id) = own.name else { return Ok(false) };
    let mut known = hosts(&folder.read(CERTIFICATE)?, &own.cluster)?;
    let is_new = host.is_some_and(|host| known.insert(host));
    if !is_new && !is_due(own, now_s()) {
        return Ok(false);
    }
    folder.keep(&folder.authority(&own.cluster)?.coordinator(id, &known)?)?;
    Ok(true)
}

fn describe_renewal_failure(folder: &Folder, own: &VerifiedIdentity, error: &Error) -> String {
    let ends = OffsetDateTime::from_unix_timestamp(own.ends_s)
        .map_or_else(|_| String::new(), |ends| ends.date().to_string());
    format!(
        "the certificate cannot be renewed: {error}. It expires on {ends}, and then all connections to this coordinator fail. Let \
         the user that runs it write to {}, which a systemd unit does with `ReadWritePaths=`, or replace the files there in time",
        folder.path().display()
    )
}

/// A request for the first certificate or for a renewal.
enum CertificateRequest {
    Enroll(EnrollRequest),
    Renew(RenewCertificateRequest),
}

async fn request_certificate(
    connect: &Tls,
    servers: &[String],
    request: &CertificateRequest,
) -> Result<(String, Enrolled), Error> {
    let answer = ask_leader(connect, servers, |mut operator| async move {
        match request {
            CertificateRequest::Enroll(request) => operator.enroll(request.clone()).await,
            CertificateRequest::Renew(request) => operator.renew_certificate(request.clone()).await,
        }
    });
    answer.await.map_err(|failure| match failure {
Unanswered::Refused(why) => Error(why),
Unanswered::Unreachable(last) => Error(format!(
"no coordinator issued a certificate; the last one said: {last}. If the coordinators have moved, name one with \
             --servers or BATON_SERVERS")),
})
}

/// Why a request has no answer.
#[derive(Debug)]
pub enum Unanswered {
    /// Repeating it does not help.
    Refused(String),
    /// No leader was found. This is the last error.
    Unreachable(String),
}

/// Asks each coordinator in turn, and follows redirects to the leader. Retries during an election, so that a person
/// does not have to log in twice. Returns the address that answered, and its answer.
pub(crate) async fn ask_leader<T, F: Future<Output = Result<tonic::Response<T>, Status>>>(
    connect: &Tls,
    servers: &[String],
    call: impl Fn(OperatorClient<Channel>) -> F,
) -> Result<(String, T), Unanswered> {
    let mut last = "no coordinator is named".to_owned();
    for _ in 0..MAX_ELECTION_TRIES {
        let mut is_electing = false;
        let (mut left, mut leader) = (servers.iter(), None);
        let mut asked = Vec::new();
        while let Some(server) = leader.take().or_else(|| left.next().cloned()) {
            let endpoint = endpoint(&server)
                .map_err(Unanswered::Refused)?
                .connect_timeout(REQUEST_TIMEOUT)
                .timeout(REQUEST_TIMEOUT);
            let answer = match connect.connect(&endpoint).await {
                Ok(channel) => call(OperatorClient::new(channel)).await,
                Err(error) => Err(Status::unavailable(root_cause(&error))),
            };
            let status = match answer {
                Ok(answer) => return Ok((server, answer.into_inner())),
                Err(status) => status,
            };
            match status.code() {
                Code::Aborted | Code::PermissionDenied | Code::InvalidArgument | Code::Unimplemented => {
                    return Err(Unanswered::Refused(status.message().to_owned()));
                }
                Code::FailedPrecondition => {
                    is_electing = true;
                    last = status.message().to_owned();
                    let named = status.metadata().get(baton_api::LEADER_METADATA);
                    leader = named.and_then(|named| named.to_str().ok()).map(str::to_owned);
                    // During an election, two coordinators can name each other.
                    asked.push(server);
                    leader.take_if(|leader| asked.contains(leader));
                }
                _ => last = format!("{server}: {}", status.message()),
            }
        }
        if !is_electing {
            break;
        }
        tokio::time::sleep(ELECTION_RETRY_INTERVAL).await;
    }
    Err(Unanswered::Unreachable(last))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::authority::Authority;

    #[test]
    fn the_members_replace_the_stored_addresses_unless_the_answer_came_through_a_proxy() {
        let dir = tempfile::tempdir().unwrap();
        let folder = Folder::at(dir.path());
        let list = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
        let after_answer_of = |server: &str| {
            let enrolled = Enrolled { servers: list("c:1 d:1"), ..Enrolled::default() };
            keep_answer(&folder, (server.into(), enrolled), String::new()).unwrap();
            folder.servers_after(&[])
        };
        folder.keep_servers(&list("a:1 b:1")).unwrap();
        assert_eq!(folder.servers_after(&list("x:1 b:1")), list("x:1 b:1 a:1"));
        assert_eq!(after_answer_of("proxy:1"), list("proxy:1 a:1 b:1"));
        assert_eq!(after_answer_of("d:1"), list("c:1 d:1"));
    }

    #[tokio::test]
    async fn a_coordinator_gets_the_host_at_which_others_reach_it_and_keeps_it() {
        let dir = tempfile::tempdir().unwrap();
        let folder = Folder::at(dir.path());
        let (root, own) = Authority::root("shop").unwrap();
        let issuer = root.issuer("coordinator 2").unwrap();
        folder.write(ROOT, &own.certificates).unwrap();
        folder.keep_issuer(&issuer).unwrap();
        let known = ["10.0.1.5".to_owned()].into();
        folder.keep(&Authority::open("shop", &issuer).unwrap().coordinator(2, &known).unwrap()).unwrap();
        let own = Credentials::open(folder.clone()).unwrap().own().unwrap();
        assert_eq!(renew_own(&folder, &own, host("10.0.1.5:7001")), Ok(false));
        assert_eq!(renew_own(&folder, &own, host("0.0.0.0:7001")), Ok(false));
        assert_eq!(renew_own(&folder, &own, host("baton-2:7001")), Ok(true));
        let before = folder.read(CERTIFICATE).unwrap();
        renew(&Credentials::open(folder.clone()).unwrap(), &[]).await.unwrap();
        assert_ne!(folder.read(CERTIFICATE).unwrap(), before);
        let now = hosts(&folder.read(CERTIFICATE).unwrap(), "shop").unwrap();
        assert_eq!(now, ["10.0.1.5", "baton-2"].map(str::to_owned).into());
    }

    #[test]
    fn a_folder_that_cannot_change_is_told_with_what_follows() {
        let dir = tempfile::tempdir().unwrap();
        let (_, pair) = Authority::root("shop").unwrap();
        std::fs::write(dir.path().join("file"), pair.key).unwrap();
        // Not even root can write to a path below a file.
        let folder = Folder::at(dir.path().join("file/certs"));
        let error = folder.check_writable().unwrap_err();
        let own = VerifiedIdentity {
            name: Name::Coordinator(1),
            cluster: "shop".into(),
            groups: vec![],
            made_s: 0,
            ends_s: 86_400,
        };
        let message = describe_renewal_failure(&folder, &own, &error);
        assert!(
            message.contains("expires on 1970-01-02") && message.contains("ReadWritePaths="),
            "{message}"
        );
    }
}
