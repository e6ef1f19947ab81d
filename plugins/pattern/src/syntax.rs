//! Parses a pattern. `\d`, `\s`, `\w` and `\b` know only ASCII, while `.` and negated classes match any character. The
//! library's flag `u` would change both, so the syntax tree is rewritten instead.

use regex_syntax::ast::parse::ParserBuilder;
use regex_syntax::ast::{
    Ast, ClassAscii, ClassAsciiKind, ClassBracketed, ClassPerl, ClassPerlKind, ClassSet, ClassSetItem, Flag, Flags,
    FlagsItem, FlagsItemKind, Group, GroupKind,
};
use regex_syntax::hir::Hir;
use regex_syntax::hir::translate::Translator;

/// The compiler is recursive. Groups, sequences, choices and repetitions each count as a level.
const MAX_DEPTH: u32 = 64;

/// Returns the pattern and the number of its groups, including those that are repeated zero times.
#[inline(never)]
pub fn parse(text: &str) -> Result<(Hir, usize), String> {
    let mut ast = ParserBuilder::new().nest_limit(MAX_DEPTH).build().parse(text).map_err(|e| e.kind().to_string())?;
    let mut groups = 0;
    rewrite(&mut ast, &mut groups)?;
    Ok((Translator::new().translate(text, &ast).map_err(|e| e.kind().to_string())?, groups))
}

const NO_UNICODE: &str = r"Unicode classes such as \p{L} are not supported";

fn rewrite(ast: &mut Ast, groups: &mut usize) -> Result<(), &'static str> {
    let span = *ast.span();
    match ast {
        Ast::ClassUnicode(_) => return Err(NO_UNICODE),
        Ast::ClassPerl(class) => {
            let kind = ClassSet::Item(ascii(class));
            *ast = Ast::class_bracketed(ClassBracketed { span, negated: false, kind });
        }
        Ast::ClassBracketed(class) => rewrite_set(&mut class.kind)?,
        Ast::Assertion(_) => {
            let items =
                [FlagsItemKind::Negation, FlagsItemKind::Flag(Flag::Unicode)].map(|kind| FlagsItem { span, kind });
            let kind = GroupKind::NonCapturing(Flags { span, items: items.into() });
            *ast = Ast::group(Group { span, kind, ast: std::mem::replace(ast, Ast::empty(span)).into() });
        }
        Ast::Repetition(repetition) => rewrite(&mut repetition.ast, groups)?,
        Ast::Group(group) => {
            *groups += usize::from(group.is_capturing());
            rewrite(&mut group.ast, groups)?;
        }
        Ast::Alternation(choice) => choice.asts.iter_mut().try_for_each(|ast| rewrite(ast, groups))?,
        Ast::Concat(sequence) => sequence.asts.iter_mut().try_for_each(|ast| rewrite(ast, groups))?,
        Ast::Empty(_) | Ast::Flags(_) | Ast::Literal(_) | Ast::Dot(_) => (),
    }
    Ok(())
}

fn rewrite_set(set: &mut ClassSet) -> Result<(), &'static str> {
    match set {
        ClassSet::Item(item) => rewrite_item(item),
        ClassSet::BinaryOp(op) => rewrite_set(&mut op.lhs).and_then(|()| rewrite_set(&mut op.rhs)),
    }
}

fn rewrite_item(item: &mut ClassSetItem) -> Result<(), &'static str> {
    match item {
        ClassSetItem::Unicode(_) => return Err(NO_UNICODE),
        ClassSetItem::Perl(class) => *item = ascii(class),
        ClassSetItem::Bracketed(class) => rewrite_set(&mut class.kind)?,
        ClassSetItem::Union(union) => union.items.iter_mut().try_for_each(rewrite_item)?,
        ClassSetItem::Empty(_) | ClassSetItem::Literal(_) | ClassSetItem::Range(_) | ClassSetItem::Ascii(_) => (),
    }
    Ok(())
}

fn ascii(class: &ClassPerl) -> ClassSetItem {
    let kind = match class.kind {
        ClassPerlKind::Digit => ClassAsciiKind::Digit,
        ClassPerlKind::Space => ClassAsciiKind::Space,
        ClassPerlKind::Word => ClassAsciiKind::Word,
    };
    ClassSetItem::Ascii(ClassAscii { span: class.span, kind, negated: class.negated })
}
