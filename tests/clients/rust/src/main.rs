//! invited URL CA CERT KEY NAME VALUE - put a key with etcd-client and rustls.

use etcd_client::{Certificate, Client, ConnectOptions, Identity, TlsOptions};
use std::{env, error::Error, fs};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let args: Vec<String> = env::args().skip(1).collect();
    let [url, ca, cert, key, name, value] = args.as_slice() else {
        return Err("usage: invited URL CA CERT KEY NAME VALUE".into());
    };
    let tls = TlsOptions::new()
        .ca_certificate(Certificate::from_pem(fs::read(ca)?))
        .identity(Identity::from_pem(fs::read(cert)?, fs::read(key)?));
    let mut client = Client::connect([url], Some(ConnectOptions::new().with_tls(tls))).await?;
    client.put(name.as_str(), value.as_str(), None).await?;
    Ok(())
}
