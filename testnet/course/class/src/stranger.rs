//! A peer that offers a fraudulent payment to the phones, for the class to find.

use tally_primitives::params::Params;
use tally_primitives::pow::Work;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Height, Timestamp};
use tally_wire::connection::{Encoder, Event, PeerConnection};
use tally_wire::identity::NodeKey;
use tally_wire::noise::NoiseError;
use tally_wire::version::PROTOCOL_VERSION;
use tally_wire::{InventoryItem, Message, Services, Version};

pub struct Stranger {
    connection: PeerConnection,
    encoder: Option<Encoder>,
    payment: Transaction,
    version: Version,
}

impl Stranger {
    /// Calls a phone. Its first bytes come out of [`Stranger::handle_bytes`].
    pub fn call(params: &Params, payment: Transaction, now_ms: u64) -> Result<Stranger, NoiseError> {
        let connection = PeerConnection::call(&NodeKey::generate()?, params.magic, None)?;
        let version = Version {
            protocol: PROTOCOL_VERSION,
            services: Services::FULL_CHAIN,
            genesis: params.genesis_hash(),
            time: Timestamp::from_millis(now_ms),
            nonce: now_ms,
            user_agent: "somebody".to_owned(),
            listen_port: 0,
            height: Height::GENESIS,
            chain_work: Work::ZERO,
        };
        Ok(Stranger { connection, encoder: None, payment, version })
    }

    /// Answers as a node does, but for the payment. `None` if the phone makes no sense.
    pub fn handle_bytes(&mut self, bytes: &[u8]) -> Option<Vec<u8>> {
        let mut answer = Vec::new();
        self.connection.push(bytes);
        while let Some(event) = self.connection.poll().ok()? {
            let said = match event {
                Event::Write(bytes) => {
                    answer.extend(bytes);
                    continue;
                }
                Event::Open { encoder, .. } => {
                    self.encoder = Some(encoder);
                    Message::Version(Box::new(self.version.clone()))
                }
                Event::Message(Message::Version(_)) => Message::VersionAck,
                Event::Message(Message::VersionAck) => {
                    Message::Inventory(vec![InventoryItem::Transaction(self.payment.wtxid())])
                }
                Event::Message(Message::GetData(_)) => Message::Transaction(self.payment.clone().into()),
                Event::Message(Message::GetHeaders { .. }) => Message::Headers(Vec::new().into()),
                Event::Message(Message::Ping { nonce }) => Message::Pong { nonce },
                Event::Message(_) | Event::Unknown(_) => continue,
            };
            answer.extend(self.encoder.as_mut().map(|encoder| encoder.encode(&said)).unwrap_or_default());
        }
        Some(answer)
    }
}
