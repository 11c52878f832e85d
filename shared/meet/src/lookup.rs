//! Kademlia's look-up: ask the closest nodes that you know for closer ones, until the closest have all answered.

use tally_wire::groups::AddressGroups;

use crate::limits::{BUCKET_SIZE, MAX_FALSE_CONTACTS, MAX_QUESTIONS, PARALLEL_QUESTIONS};
use crate::table::{Contact, Id, first_of_many_groups};

/// The nodes that one look-up has heard of. It only decides; its owner asks them.
#[derive(Clone, Debug)]
pub struct Lookup {
    target: Id,
    groups: AddressGroups,
    /// The closest first.
    candidates: Vec<Candidate>,
}

#[derive(Clone, Debug)]
struct Candidate {
    contact: Contact,
    state: State,
    /// Who has named it. `None` stands for our own table.
    tellers: Vec<Option<Id>>,
    /// 1 for our own contacts, 2 for those that they name, and so on.
    hops: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    New,
    Asked,
    Answered,
    Failed,
}

impl Lookup {
    /// A look-up that begins with these contacts of our own table.
    pub fn new(target: Id, groups: AddressGroups, known: &[Contact]) -> Lookup {
        let mut lookup = Lookup { target, groups, candidates: Vec::new() };
        for contact in known {
            lookup.add(*contact, None, 1);
        }
        lookup
    }

    /// The next node to ask, if there is one and not too many questions are open. Report the result with
    /// [`Lookup::answered`] or [`Lookup::failed`].
    pub fn next_question(&mut self) -> Option<Contact> {
        let asked = self.candidates.len() - self.count(State::New);
        if self.count(State::Asked) >= PARALLEL_QUESTIONS || asked >= MAX_QUESTIONS {
            return None;
        }
        let usable = self.candidates.iter().filter(|candidate| self.is_usable(candidate));
        let closest = first_of_many_groups(usable.map(|candidate| candidate.contact), self.groups);
        let is_next =
            |candidate: &&mut Candidate| candidate.state == State::New && closest.contains(&candidate.contact);
        let next = self.candidates.iter_mut().find(is_next)?;
        next.state = State::Asked;
        Some(next.contact)
    }

    /// Notes a question to a node however far away it is. Returns false if it was asked before.
    pub(crate) fn ask_anyway(&mut self, contact: Contact) -> bool {
        let candidate = self.add(contact, None, 1);
        let is_new = candidate.state == State::New;
        if is_new {
            candidate.state = State::Asked;
        }
        is_new
    }

    /// A node has named the closest ones that it knows.
    pub fn answered(&mut self, teller: Contact, named: &[Contact]) {
        let Some(hops) = self.end_question(teller, State::Answered) else { return };
        for contact in named.iter().take(BUCKET_SIZE) {
            self.add(*contact, Some(teller.id), hops + 1);
        }
    }

    /// A node has not answered, or has another identity.
    pub fn failed(&mut self, contact: Contact) {
        self.end_question(contact, State::Failed);
    }

    /// The closest nodes that have answered, the closest first.
    pub fn closest(&self) -> Vec<Contact> {
        let answered = self.candidates.iter().filter(|candidate| candidate.state == State::Answered);
        first_of_many_groups(answered.map(|candidate| candidate.contact), self.groups)
    }

    /// How many questions, one after the other, led to the answer of this node.
    pub fn hops_to(&self, contact: Contact) -> Option<u32> {
        self.candidates.iter().find(|candidate| candidate.contact == contact).map(|candidate| candidate.hops)
    }

    /// How many nodes have answered.
    pub fn answers(&self) -> usize {
        self.count(State::Answered)
    }

    fn count(&self, state: State) -> usize {
        self.candidates.iter().filter(|candidate| candidate.state == state).count()
    }

    fn add(&mut self, contact: Contact, teller: Option<Id>, hops: u32) -> &mut Candidate {
        // With the address in the key, a liar cannot hide a node by naming it with a wrong one.
        let key = |contact: Contact| (contact.id.distance(self.target), contact.address);
        let found = self.candidates.binary_search_by_key(&key(contact), |candidate| key(candidate.contact));
        let place = found.unwrap_or_else(|place| {
            self.candidates.insert(place, Candidate { contact, state: State::New, tellers: Vec::new(), hops });
            place
        });
        let candidate = &mut self.candidates[place];
        candidate.tellers.push(teller);
        candidate
    }

    fn end_question(&mut self, contact: Contact, state: State) -> Option<u32> {
        let is_open = |candidate: &&mut Candidate| candidate.contact == contact && candidate.state == State::Asked;
        let candidate = self.candidates.iter_mut().find(is_open)?;
        candidate.state = state;
        Some(candidate.hops)
    }

    fn is_usable(&self, candidate: &Candidate) -> bool {
        let is_trusted = |teller: &Option<Id>| {
            let failed = self.candidates.iter().filter(|other| other.state == State::Failed);
            teller.is_none() || failed.filter(|other| other.tellers.contains(teller)).count() < MAX_FALSE_CONTACTS
        };
        match candidate.state {
            State::New => candidate.tellers.iter().any(is_trusted),
            State::Asked | State::Answered => true,
            State::Failed => false,
        }
    }
}
