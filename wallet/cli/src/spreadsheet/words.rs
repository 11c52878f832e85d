//! What the words in titles, headings and cells mean. They are compared in lower case and without accents.

use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

pub const RECIPIENT: &str = "address adresse adres direccion indirizzo endereco адрес 地址 to an recipient receiver \
                             payee beneficiary destination empfanger destinataire beneficiaire destinatario получатель";
pub const ACCOUNT: &str = "wallet account konto link";
pub const NAME: &str = "name nom nombre nome naam";
pub const PERSON: &str = "who person user employee student member";
/// These never choose the column of the recipients, but a name below them must fit its row.
pub const PEOPLE: &str = "names people employees students members recipient recipients payee payees worker \
                          participant customer empfanger vorname mitarbeiter teilnehmer schuler mitglied kunde wer";
pub const PAYER: &str = "sender senders sending payer debtor debit absender absenderadresse zahler auftraggeber \
                         expediteur payeur remitente mittente отправитель";
/// These say where something comes from: the money, or only the text in a cell.
pub const ORIGIN: &str = "from by source origin our von van";
pub const POSSESSIVE: &str = "s of";
pub const NOTE: &str = "label note comment description notiz";
pub const AMOUNT: &str = "amount amounts value sum total tally notch notches betrag summe montant importe monto \
                          cantidad importo valor bedrag kwota сумма 金额 金額";
/// Each of these is a heading for amounts if it is the only word.
pub const WAGE: &str = "wage wages salary payout net reward lohn gehalt auszahlung netto gesamt gesamtbetrag";
pub const DUE: &str = "net netto payable payout owed due";
/// These do not change the meaning of a heading, as in "amount to pay".
pub const HARMLESS: &str = "all in en to pay payment payout send due owed invoice";
pub const IDENTIFIER: &str = "invoice rechnung facture factura order number no nr id reference ref date day year";
/// The amount may follow from these numbers, but they are not the amount.
pub const QUANTITY: &str = "quantity qty items days week hours percent";
/// Further words for ids, dates, notes and quantities. They count only beside a plain heading such as "amount".
pub const NOT_MONEY: &str = "phone zip street datum jahr sat memo notes comments bemerkung verwendungszweck count \
                             units item shifts weeks minutes hrs worked of anzahl menge stunden tage";
pub const TOTAL: &str = "total totals subtotal sum summe gesamt gesamtsumme zwischensumme insgesamt totale totaal \
                         somme suma razem итого всего 合计 总计";
pub const NOTCH: &str = "notch notches";
pub const UNIT: &str = "unit currency einheit wahrung devise moneda";
pub const CURRENCY: &str = "eur euro euros usd dollar dollars gbp chf btc sats satoshi satoshis cent cents mtally";
const LESSON: &str = "course class seminar lecture lesson workshop tutorial lab club meetup quiz exam project kurs";
pub const WEEKDAY: &str = "mon tue wed thu fri sun monday tuesday wednesday thursday friday saturday sunday";
const MONTH: &str = "jan feb mar apr may jun jul aug sep oct nov dec january february march april june july august \
                     september october november december";

/// `FromAccount` has two words, but `mTALLY` and `BitCoin` have one.
pub fn words(text: &str) -> Vec<String> {
    let mut plain = String::new();
    for letter in text.nfkd().filter(|letter| !is_combining_mark(*letter)) {
        let ends_word = plain.strip_suffix(char::is_lowercase).is_some_and(|rest| rest.ends_with(char::is_alphabetic));
        if letter.is_uppercase() && ends_word && !plain.ends_with("Bit") {
            plain.push(' ');
        }
        plain.push(if letter.is_alphabetic() { letter } else { ' ' });
    }
    plain.split_whitespace().map(str::to_lowercase).collect()
}

pub fn is_among(word: &str, lists: &[&str]) -> bool {
    lists.iter().any(|list| list.split(' ').any(|known| known == word))
}

pub fn has_word(text: &str, lists: &[&str]) -> bool {
    words(text).iter().any(|word| is_among(word, lists))
}

/// Whether a text has a word of these lists, and no other word apart from a date.
pub fn has_only(text: &str, lists: &[&str]) -> bool {
    has_word(text, lists) && count_others(text, lists) == 0
}

/// The words that are neither in these lists nor part of a date.
pub fn count_others(text: &str, lists: &[&str]) -> usize {
    let date_words: &[&str] = if has_date(text) { &[WEEKDAY, MONTH, "sat"] } else { &[] };
    words(text).iter().filter(|word| !is_among(word, lists) && !is_among(word, date_words)).count()
}

pub fn has_date(text: &str) -> bool {
    let mut numbers = text.split(|sign: char| !sign.is_numeric());
    has_word(text, &[WEEKDAY, MONTH]) || numbers.any(|year| year.len() == 4 && year.starts_with("20"))
}

/// By a word or by a sign. "Sat" may be a weekday, and "Bitcoin" the subject of a lesson.
pub fn names_currency(text: &str) -> bool {
    let is_sign = |sign: char| "$¢£¥฿".contains(sign) || ('\u{20a0}'..='\u{20cf}').contains(&sign);
    let is_spelt_as_day = text.contains("Sat") && !text.contains("sat");
    let is_only_date = count_others(text, &[]) == 0;
    let is_currency = |[before, word, after]: &[String; 3]| match word.as_str() {
        "sat" if before != "in" && is_spelt_as_day && text.contains("Sat ") && has_date(after) => false,
        "sat" if is_among(before, &["in en units", AMOUNT, UNIT]) || is_among(after, &[AMOUNT, "per"]) => true,
        "sat" if is_among(before, &[WEEKDAY]) => false,
        "sat" if is_only_date && (is_spelt_as_day || before.is_empty()) => false,
        "sat" => !is_spelt_as_day || text.contains("Sat)") || text.contains("Sat]"),
        "bitcoin" => !is_among(after, &[LESSON]),
        _ => is_among(word, &[CURRENCY]),
    };

    let padded = [vec![String::new()], words(text), vec![String::new()]].concat();
    padded.array_windows().any(is_currency) || text.chars().chain(text.nfkd()).any(is_sign)
}
