//! Reads the struct that the macro is applied to. The compiler has already checked its syntax.

use proc_macro::{Delimiter, TokenStream, TokenTree};

pub struct Struct {
    pub ident: String,
    pub members: Vec<Member>,
}

/// A field of the struct. The strings are Rust code.
pub struct Member {
    pub ident: String,
    pub ty: String,
    pub name: String,
    pub omit: bool,
    pub unit: String,
}

impl Struct {
    pub fn parse(input: TokenStream) -> Result<Self, String> {
        let tokens: Vec<_> = input.into_iter().collect();
        let mut case = None;
        for (key, value) in options(&tokens) {
            match key.as_str() {
                "rename_all" => case = Some(value),
                _ => return Err(format!("unknown option {key} on a struct; use rename_all")),
            }
        }
        let (ident, body) = match tokens.as_slice() {
            [.., TokenTree::Ident(keyword), TokenTree::Ident(ident), TokenTree::Group(body)]
                if keyword.to_string() == "struct" && body.delimiter() == Delimiter::Brace =>
            {
                (ident.to_string(), body.stream())
            }
            _ => return Err("the type must be a struct with named fields and without generic parameters".into()),
        };
        let members: Vec<_> =
            split(body).iter().map(|m| Member::parse(m, case.as_deref())).collect::<Result<_, _>>()?;
        if members.is_empty() {
            return Err("the struct needs at least one field".into());
        }
        Ok(Struct { ident, members })
    }
}

impl Member {
    fn parse(tokens: &[TokenTree], case: Option<&str>) -> Result<Self, String> {
        let colon = tokens.iter().position(|t| is_punct(t, ':')).ok_or("a field has no type")?;
        let ident = tokens[colon - 1].to_string();
        let name = format!("{:?}", convert(ident.trim_start_matches("r#"), case)?);
        let ty = TokenStream::from_iter(tokens[colon + 1..].iter().cloned()).to_string();
        let mut member = Member { ident, ty, name, omit: false, unit: r#""""#.into() };
        for (key, value) in options(&tokens[..colon]) {
            match (key.as_str(), value.as_str()) {
                ("rename", name) if name.ends_with(['"', '#']) => member.name = value,
                ("omit", "") => member.omit = true,
                ("unit", r#""s""# | r#""ms""# | r#""us""# | r#""ns""#) => member.unit = value,
                _ => {
                    let valid = r#"rename = "NAME", omit, or unit = "s", "ms", "us" or "ns""#;
                    return Err(format!("invalid option {key} on the field {}; use {valid}", member.ident));
                }
            }
        }
        Ok(member)
    }
}

/// Converts a name from snake case. The case is a string literal.
fn convert(name: &str, case: Option<&str>) -> Result<String, String> {
    let capitalize = |word: &str| {
        let mut letters = word.chars();
        letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect::<String>()
    };
    let mut words = name.split('_');
    Ok(match case.map(|literal| literal.trim_matches('"')) {
        None => name.into(),
        Some("camelCase") => words.next().map(String::from).into_iter().chain(words.map(capitalize)).collect(),
        Some("PascalCase") => words.map(capitalize).collect(),
        Some("kebab-case") => name.replace('_', "-"),
        Some("SCREAMING_SNAKE_CASE") => name.to_uppercase(),
        Some(_) => return Err("rename_all must be camelCase, PascalCase, kebab-case or SCREAMING_SNAKE_CASE".into()),
    })
}

/// The keys and values of the `#[wasmill(...)]` attributes among tokens. A key without `=` has an empty value.
fn options(tokens: &[TokenTree]) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for token in tokens {
        let TokenTree::Group(attribute) = token else { continue };
        let content: Vec<_> = attribute.stream().into_iter().collect();
        let [TokenTree::Ident(name), TokenTree::Group(list)] = content.as_slice() else { continue };
        if attribute.delimiter() == Delimiter::Bracket && name.to_string() == "wasmill" {
            let value = |option: &[TokenTree]| option.iter().skip(2).map(TokenTree::to_string).collect();
            found.extend(split(list.stream()).iter().map(|option| (option[0].to_string(), value(option))));
        }
    }
    found
}

/// Splits a list at the commas outside of angle brackets.
fn split(list: TokenStream) -> Vec<Vec<TokenTree>> {
    let (mut parts, mut part, mut depth) = (Vec::new(), Vec::new(), 0);
    for token in list {
        depth += i32::from(is_punct(&token, '<')) - i32::from(is_punct(&token, '>'));
        if depth == 0 && is_punct(&token, ',') {
            parts.push(std::mem::take(&mut part));
        } else {
            part.push(token);
        }
    }
    parts.push(part);
    parts.retain(|part| !part.is_empty());
    parts
}

fn is_punct(token: &TokenTree, c: char) -> bool {
    matches!(token, TokenTree::Punct(p) if p.as_char() == c)
}
