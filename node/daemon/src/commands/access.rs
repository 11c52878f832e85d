//! `node user` and `node token`: give others a part of your rights.

use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use clap::Args;
use tally_node_store::directory::permissions::act_as_owner;
use tally_node_store::open::identity::belongs_to_node;
use tally_primitives::hash::Fingerprint;
use tally_primitives::parsing::text;
use tally_process::secret_output::SecretOutput;
use tally_process::secrets::TypedSecret;
use tally_process::{files, lines};
use tally_rpc::methods::METHODS;
use tally_rpc::node_file::NodeFile;
use tally_rpc::rights::Rights;
use tally_rpc::token::{self, Claims, KEY_BYTES, TOKEN_KEY_FILE, TokenKey, parse_time};
use tally_tls::certificate::{CERTIFICATE_FILE, CertificateFiles};

use super::config::Location;
use super::config::settings::LocationArgs;
use super::{print, print_text};
use crate::machine::{CommandError, Result, clock, random_bytes};
use crate::rpc::access::accounts::Account;

const USER_EXAMPLES: &str = "\
Examples:
  node user alice                        make a user who may call everything, and a password
  node user class --methods read         a read-only user
  node user shop --methods wallet --ask  with a password of your own
  node user bob --certificate bob.pem    with a certificate in place of a password; needs --tls

The command prints the line for `rpc-auth` in the configuration file. Add it, and restart the node:
  rpc-auth = ['alice:…$…', 'class:…$… read']";

#[derive(Debug, Args)]
#[command(after_help = USER_EXAMPLES)]
pub struct UserArgs {
    /// The user's name
    pub name: String,
    /// What the user may call: read, wallet, mining, all, pages, or names of methods with commas between
    #[arg(long, value_name = "WORDS", default_value = "all")]
    pub methods: Rights,
    /// Ask for a password instead of making one; without a terminal, read it from standard input
    #[arg(long)]
    pub ask: bool,
    /// Let the user log in with the certificate in this file; without the file, make it for the user
    #[arg(long, value_name = "FILE", conflicts_with = "ask")]
    pub certificate: Option<PathBuf>,
}

/// A password that is made has 144 random bits: nobody can guess it, even with its hash.
const PASSWORD_BYTES: usize = 18;

pub fn make_user(args: &UserArgs) -> Result<()> {
    if let Some(path) = &args.certificate {
        return make_user_with_certificate(args, path);
    }
    let hash_output = SecretOutput::stdout();
    let password_output = SecretOutput::stderr();

    let made = match args.ask {
        true => None,
        false => Some(URL_SAFE_NO_PAD.encode(random_bytes::<PASSWORD_BYTES>()?)),
    };
    let password = made.clone().map_or_else(ask_password, Ok)?;
    let account = Account::new(&args.name, &password, random_bytes()?, args.methods.clone());
    let account = account.map_err(CommandError::usage)?;

    // With the hash, others could try out passwords without the node's delay.
    hash_output.close_to_others();
    if let Some(password) = made {
        password_output.close_to_others();
        lines::say(&format!("the password of {} is {password}", args.name));
        lines::say("it is shown only here; the line below has only its hash");
    }
    print(format!("{account}\n").as_bytes())
}

fn make_user_with_certificate(args: &UserArgs, path: &Path) -> Result<()> {
    let is_new = !path.exists();
    let files = match is_new {
        true => CertificateFiles::for_user(path, &args.name).map_err(CommandError::failure)?,
        false => CertificateFiles::one(path),
    };
    let fingerprint = files.fingerprint().map_err(CommandError::usage)?;
    let account = Account::with_certificate(&args.name, fingerprint, args.methods.clone());
    let account = account.map_err(CommandError::usage)?;
    if is_new {
        lines::say(&format!("{} has the certificate of {} and its secret key", path.display(), args.name));
    }
    print(format!("{account}\n").as_bytes())
}

/// Far longer than any password.
const MAX_INPUT_BYTES: u64 = 64 << 10;

fn ask_password() -> Result<String> {
    let password = if io::stdin().is_terminal() {
        let ask = |question| TypedSecret::ask(question).map_err(unreadable)?.into_new().map_err(CommandError::usage);
        let password = ask("The password: ")?;
        if ask("Again: ")? != password {
            return Err(CommandError::usage("the two passwords differ"));
        }
        password.to_string()
    } else {
        text_of_input()?.lines().next().unwrap_or_default().to_owned()
    };
    match password.is_empty() {
        true => Err(CommandError::usage("the password is empty").with_hint("without --ask, the command makes one")),
        false => Ok(password),
    }
}

fn text_of_input() -> Result<String> {
    let bytes = files::read_input(MAX_INPUT_BYTES).map_err(unreadable)?;
    text::decode(&bytes).map_err(|error| unreadable(error.into()))
}

fn unreadable(error: io::Error) -> CommandError {
    CommandError::usage(format!("cannot read from standard input: {error}"))
}

const TOKEN_EXAMPLES: &str = "\
Examples:
  node token                                   a read-only token for 8 hours
  node token --for 90m --methods wallet > t    for a wallet: `wallet --token-file t balance`
  node token --explain t                       show what a token may do, and until when
  node token --revoke-all                      revoke all tokens of this node

Programs find a token in TALLY_RPC_TOKEN or in the file of --token-file, and send it as `Authorization: Bearer …`. \
The node need not run, and a running one need not restart.";

#[derive(Debug, Args)]
#[command(after_help = TOKEN_EXAMPLES)]
pub struct TokenArgs {
    #[command(flatten)]
    pub location: LocationArgs,
    /// How long the token is valid: a number with s, m, h or d, such as 90m; at most 366d
    #[arg(long = "for", value_name = "TIME", default_value = "8h", value_parser = parse_time)]
    pub valid_for: u32,
    /// What it allows: read, wallet, mining, all, pages, or names of methods with commas between
    #[arg(long, value_name = "WORDS", default_value = "read")]
    pub methods: Rights,
    /// Name of the token's user, for messages and the log
    #[arg(long, value_name = "NAME", default_value = "guest")]
    pub user: String,
    /// Show what a token allows and until when; read it from this file, or from standard input
    #[arg(long, value_name = "FILE", num_args = 0..=1, default_missing_value = "-", conflicts_with_all = ["valid_for", "methods", "user", "revoke_all"])]
    pub explain: Option<PathBuf>,
    /// Revoke all tokens of this node, also while it runs
    #[arg(long, conflicts_with_all = ["valid_for", "methods", "user"])]
    pub revoke_all: bool,
}

pub fn token(args: &TokenArgs) -> Result<()> {
    let output = SecretOutput::stdout();
    let location = Location::resolve(&args.location)?;
    let key = location.data_dir().join(TOKEN_KEY_FILE);
    if let Some(file) = &args.explain {
        return explain(file, &key);
    }
    let directory = location.data_dir();
    if !belongs_to_node(directory)? {
        return Err(CommandError::usage(format!("{} is not the data directory of a node", directory.display()))
            .with_hint("start the node once, or name its --network or --data-dir"));
    }

    // A key that exists keeps its owner.
    let owner = if key.exists() { None } else { act_as_owner(directory) };
    if args.revoke_all {
        open_key(&key, |_| false)?;
        lines::say("all tokens of this node have ended");
        return Ok(());
    }
    let claims = Claims {
        user: args.user.clone(),
        rights: args.methods.clone(),
        end: clock::unix_seconds().saturating_add(args.valid_for),
        fingerprint: own_fingerprint(directory),
    };
    let token = open_key(&key, |text| TokenKey::from_file(text).is_some())?.sign(&claims);
    let token = token.map_err(CommandError::failure)?;
    // The directory's owner may not change the mode of root's output file.
    drop(owner);

    output.close_to_others();
    lines::say(&describe(&claims));
    print(format!("{token}\n").as_bytes())
}

/// The fingerprint of the certificate that the running node shows, or else of the one that it has made for itself.
fn own_fingerprint(directory: &Path) -> Option<Fingerprint> {
    let shown = NodeFile::read(directory).and_then(|node| node.certificate);
    shown.or_else(|| CertificateFiles::one(&directory.join(CERTIFICATE_FILE)).fingerprint().ok())
}

/// The key of this node, or a new one if `is_valid` refuses its text.
fn open_key(path: &Path, is_valid: fn(&str) -> bool) -> Result<TokenKey> {
    let new = TokenKey::new(random_bytes::<KEY_BYTES>()?).to_file();
    let failed = |error| CommandError::failure(format!("cannot use {}: {error}", path.display()));
    let text = files::shared_secret(path, &new, is_valid).map_err(failed)?;
    TokenKey::from_file(&text).ok_or_else(|| CommandError::failure(format!("{} is damaged", path.display())))
}

fn describe(claims: &Claims) -> String {
    let what = match claims.rights.allow_pages() {
        true => "look at pages and call",
        false => "call",
    };
    format!("{:?} may {what}: {}, until {}", claims.user, claims.rights, claims.end_text())
}

/// Shows what a token allows, and whether this node accepts it.
fn explain(file: &Path, key: &Path) -> Result<()> {
    let text = match file == Path::new("-") {
        true => text_of_input()?,
        false => files::read_text(file, MAX_INPUT_BYTES)
            .map_err(|error| CommandError::usage(format!("cannot read {}: {error}", file.display())))?,
    };
    let token = token::find(&text).map_err(CommandError::usage)?;
    let claims = token::explain(&token).map_err(CommandError::usage)?;
    let methods: Vec<_> = METHODS.iter().map(|method| method.name).filter(|name| claims.rights.allow(name)).collect();
    let state = match TokenKey::read(key).map(|key| key.check(&token, clock::unix_seconds())) {
        Some(Ok(_)) => "this node accepts it".to_owned(),
        Some(Err(error)) => format!("this node refuses it: {error}"),
        None => "this node refuses it: no token was made here".to_owned(),
    };
    print_text(&format!("{}\nmethods: {}\n{state}\n", describe(&claims), methods.join(" ")))
}
