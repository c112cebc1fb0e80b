//! The client's side of SCRAM-SHA-256 (RFC 5802 and 7677), without channel binding.
//!
//! `postgres-protocol` has it too, but takes its nonce from the system, which would make each run differ.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::{Digest as _, Sha256};
use std::cell::RefCell;

/// More would stall a run. PostgreSQL asks for 4,096.
const ITERATIONS_MAX: u32 = 100_000;

/// A password, a salt and a number of iterations.
type Recipe = (String, Vec<u8>, u32);

thread_local! {
    /// The latest salted password. Hashing one costs more than the rest of a login, and a run has many logins.
    static SALTED: RefCell<Option<(Recipe, [u8; 32])>> = const { RefCell::new(None) };
}

pub(super) struct Scram {
    pub nonce: String,
}

impl Scram {
    /// PostgreSQL takes the user's name from the start of the connection.
    pub(super) fn write_first(&self) -> String {
        format!("n,,n=,r={}", self.nonce)
    }

    /// Returns the client's last message, or `None` if the server's first one is invalid.
    ///
    /// The server's last message is not verified, since a test needs no protection from its own server.
    pub(super) fn write_last(&self, challenge: &str, password: &str) -> Option<String> {
        let find = |name: &str| challenge.split(',').find_map(|part| part.strip_prefix(name));
        let nonce = find("r=").filter(|nonce| nonce.starts_with(&self.nonce))?;
        let salt = STANDARD.decode(find("s=")?).ok()?;
        let iterations = find("i=")?
            .parse()
            .ok()
            .filter(|it| (1..=ITERATIONS_MAX).contains(it))?;
        // PostgreSQL uses a password as it is if SASLprep refuses it.
        let password = stringprep::saslprep(password).unwrap_or(password.into());
        let client_key = sign(&salt_password((password.into_owned(), salt, iterations)), "Client Key");
        // `biws` is `n,,` in Base64.
        let unproven = format!("c=biws,r={nonce}");
        let transcript = format!("n=,r={},{challenge},{unproven}", self.nonce);
        let signature = sign(&Sha256::digest(client_key), &transcript);
        let proof: Vec<u8> = client_key.iter().zip(signature).map(|(key, byte)| key ^ byte).collect();
        Some(format!("{unproven},p={}", STANDARD.encode(proof)))
    }
}

fn salt_password(recipe: Recipe) -> [u8; 32] {
    SALTED.with_borrow_mut(|latest| {
        latest.take_if(|(known, _)| *known != recipe);
        let (_, salted) = latest.get_or_insert_with(|| {
            let salted = pbkdf2::pbkdf2_hmac_array::<Sha256, 32>(recipe.0.as_bytes(), &recipe.1, recipe.2);
            (recipe, salted)
        });
        *salted
    })
}

fn sign(key: &[u8], text: &str) -> [u8; 32] {
    let hmac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes a key of any length");
    hmac.chain_update(text).finalize().into_bytes().into()
}
