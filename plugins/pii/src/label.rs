//! Reads the name in front of a number. Digits alone cannot distinguish an order id from a card number, or a version
//! from an IP address.

use crate::cursor::before;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Label {
    None,
    Card,
    Phone,
    /// An identifier, a time or a quantity.
    Number,
    Version,
    /// A name that often precedes a version, but may precede an address, as in "release 10.0.0.5".
    Release,
}

/// The surroundings of the text that is searched.
#[derive(Clone, Copy)]
pub struct Context<'a> {
    /// The JSON before the string or number; empty for plain text.
    pub json: &'a [u8],
    /// Whether a label can exempt a match.
    pub trust_labels: bool,
}

impl Context<'_> {
    /// The label of the number at an index: the preceding word or, at the start of a JSON value, its key.
    #[inline(never)]
    pub fn label(&self, text: &[u8], at: usize) -> Label {
        let name = if at == 0 { up_to_key(self.json) } else { without_separators(&text[..at]) };
        let (mut rest, mut word) = last_word(name);
        if matches!(word, [b'n' | b'N', ..]) && means_number(word) {
            (rest, word) = last_word(without_separators(rest));
        }
        match classify(word) {
            Label::Number | Label::Version | Label::Release if !self.trust_labels => Label::None,
            Label::Number if classify(last_word(without_separators(rest)).1) == Label::Card => Label::Card,
            label => label,
        }
    }
}

#[inline(never)]
fn means_number(word: &[u8]) -> bool {
    [&b"number"[..], b"numbers", b"no", b"nr", b"num"].iter().any(|w| word.eq_ignore_ascii_case(w))
}

/// Whether one of the lower-case words occurs shortly before an index.
#[inline(never)]
pub fn mentions(text: &[u8], at: usize, words: &[&str]) -> bool {
    let near = text[at.saturating_sub(32)..at].to_ascii_lowercase();
    words.iter().any(|word| json::contains(&near, word.as_bytes()))
}

/// The words of a sentence before an index, last word first, in lower case. They end at the first punctuation mark.
pub fn words_before(text: &[u8], at: usize) -> impl Iterator<Item = Vec<u8>> + '_ {
    let mut rest = &text[..at];
    std::iter::from_fn(move || {
        let (head, word) = last_word(rest.strip_suffix(b" ")?);
        rest = head;
        (!word.is_empty()).then(|| word.to_ascii_lowercase())
    })
}

/// Cuts JSON at the end of the current member's key, skipping earlier numbers of an array.
pub fn up_to_key(json: &[u8]) -> &[u8] {
    const REACH: usize = 512;
    let distance = json.iter().rev().take(REACH).position(|&c| c == b':' || c > b'[');
    match distance.map(|n| &json[..json.len() - n]) {
        Some([key @ .., b':']) => key.trim_ascii_end().strip_suffix(b"\"").unwrap_or_default(),
        _ => &[],
    }
}

fn without_separators(text: &[u8]) -> &[u8] {
    let separator =
        |c: &&u8| matches!(c, b' ' | b'=' | b':' | b'#' | b'"' | b'\'' | b'\\' | b'/' | b'-' | b'_' | b'.' | b'>');
    &text[..text.len() - text.iter().rev().take(6).take_while(separator).count()]
}

const LONGEST_WORD: usize = 16;

/// Splits off the last word of a sentence, or of a name in snake case or camel case.
fn last_word(text: &[u8]) -> (&[u8], &[u8]) {
    let mut start = text.len();
    for &c in text.iter().rev().take(LONGEST_WORD).take_while(|c| c.is_ascii_alphabetic() || !c.is_ascii()) {
        start -= 1;
        if c.is_ascii_uppercase() && before(text, start, 1).is_ascii_lowercase() {
            break;
        }
    }
    text.split_at(start)
}

#[inline(never)]
pub fn classify(word: &[u8]) -> Label {
    const PHONE_SUFFIXES: [&str; 9] = ["éphone", "éfono", "тел", "Тел", "елефон", "电话", "手机", "電話", "전화"];
    let mut buffer = [0; LONGEST_WORD];
    buffer.iter_mut().zip(word).for_each(|(to, c)| *to = c | 0x20);
    match &buffer[..word.len()] {
        b"card" | b"cards" | b"cardnumber" | b"creditcard" | b"pan" | b"cc" => Label::Card,
        b"phone" | b"phones" | b"phonenumber" | b"telephone" | b"telefon" | b"tel" | b"mobile" | b"fax" => Label::Phone,
        b"msisdn" | b"cellphone" | b"whatsapp" | b"telefono" | b"telefone" | b"telefoon" | b"celular" => Label::Phone,
        b"id" | b"ids" | b"uid" | b"order" | b"orders" | b"invoice" | b"tracking" | b"serial" | b"sku" => Label::Number,
        b"trace" | b"span" | b"seq" | b"sequence" | b"offset" | b"hash" | b"nonce" | b"imei" => Label::Number,
        b"ts" | b"timestamp" | b"ns" | b"nanos" | b"micros" | b"bytes" | b"size" | b"count" => Label::Number,
        b"checksum" | b"crc" | b"seed" | b"cursor" | b"lsn" | b"inode" | b"epoch" | b"duration" => Label::Number,
        b"barcode" | b"gtin" | b"ean" | b"isbn" | b"amount" | b"balance" | b"counter" => Label::Number,
        b"build" | b"release" | b"revision" | b"sdk" => Label::Release,
        b"version" | b"ver" | b"firmware" | b"chrome" | b"chromium" | b"edg" | b"opr" => Label::Version,
        b"rv" | b"firefox" | b"yabrowser" | b"crios" => Label::Version,
        _ if !word.is_ascii() && PHONE_SUFFIXES.iter().any(|s| word.ends_with(s.as_bytes())) => Label::Phone,
        _ => Label::None,
    }
}
