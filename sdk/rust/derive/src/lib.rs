//! `#[derive(wasmill::Fields)]`. It has no dependencies, so that a project builds without a network.

mod parse;

use parse::{Member, Struct};
use proc_macro::TokenStream;

/// Implements `wasmill::fields::Field` and `Fields` for a struct with named fields.
///
/// | Attribute | On | Meaning |
/// |---|---|---|
/// | `#[wasmill(rename_all = "camelCase")]` | The struct | Converts all names. Also `PascalCase`, `kebab-case` and `SCREAMING_SNAKE_CASE` |
/// | `#[wasmill(rename = "NAME")]` | A field | The name in the record |
/// | `#[wasmill(omit)]` | An `Option` | `None` removes the member instead of writing null |
/// | `#[wasmill(unit = "ms")]` | A `Time` | An integer counts `s`, `ms`, `us` or `ns` since 1970 |
#[proc_macro_derive(Fields, attributes(wasmill))]
pub fn derive_fields(input: TokenStream) -> TokenStream {
    let code = match Struct::parse(input) {
        Ok(parsed) => implement(&parsed),
        Err(problem) => format!("::core::compile_error!({:?});", format!("derive(Fields): {problem}")),
    };
    code.parse().expect("the generated code is valid")
}

fn implement(parsed: &Struct) -> String {
    let [mut declare, mut empty, mut read, mut write] = [const { String::new() }; 4];
    let mut size = String::from("0");
    for Member { ident, ty, name, omit, unit } in &parsed.members {
        let field = format!("<{ty} as ::wasmill::fields::Field>");
        declare += &format!("declaration.member::<{ty}>({name}, {omit}, {unit});");
        empty += &format!("{ident}: {field}::empty(),");
        read += &format!("{field}::read(&mut self.{ident}, frame, at + {size});");
        write += &format!("{field}::write(&self.{ident}, frame, at + {size});");
        size += &format!(" + {field}::SIZE");
    }
    let ident = &parsed.ident;
    format!(
        "#[automatically_derived]
        impl ::wasmill::fields::Fields for {ident} {{
            fn declare_members(declaration: &mut ::wasmill::fields::Declaration) {{ {declare} }}
        }}

        #[automatically_derived]
        impl ::wasmill::fields::Field for {ident} {{
            const SIZE: usize = {size};
            fn declare(declaration: &mut ::wasmill::fields::Declaration) {{ declaration.object::<Self>() }}
            fn empty() -> Self {{ Self {{ {empty} }} }}
            #[inline(always)]
            fn read(&mut self, frame: ::wasmill::fields::Frame<'_>, at: usize) {{ {read} }}
            #[inline(always)]
            fn write(&self, frame: &mut ::wasmill::fields::NewFrame, at: usize) {{ {write} }}
        }}"
    )
}
