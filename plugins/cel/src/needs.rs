//! Finds the parts of the value on which conditions can depend. Converting the others would take most of the time.

use interpreter::common::ast::operators::INDEX;
use interpreter::common::ast::{CallExpr, ComprehensionExpr, EntryExpr, Expr, IdedExpr, LiteralValue};

/// What is read of one part of the value. Its type, and its content if it is not a container, always are.
#[derive(Default)]
pub struct Need {
    pub whole: bool,
    pub members: Vec<(String, usize)>,
    /// Set if it is indexed or counted, or a macro ranges over it. An object then needs all its members.
    pub elements: Option<usize>,
}

impl Need {
    pub fn has_all_members(&self) -> bool {
        self.whole || self.elements.is_some()
    }
}

/// A tree whose nodes refer to each other by their index. The first is the value itself.
pub struct Needs {
    pub all: Vec<Need>,
    /// A name with a leading dot. The library lists it without the dot, but cannot resolve it to a variable.
    pub absolute: Option<String>,
    /// The names in scope, innermost last, and the parts that they stand for.
    variables: Vec<(String, Option<usize>)>,
}

impl Needs {
    pub fn new() -> Self {
        Needs { all: vec![Need::default()], absolute: None, variables: vec![("value".into(), Some(0))] }
    }

    /// Adds an expression whose whole result is used.
    pub fn add(&mut self, e: &IdedExpr) {
        if let Some(part) = self.part(e) {
            self.all[part].whole = true;
        }
    }

    /// Adds what an expression reads. If its result is a part of the value, the caller adds what is read of that.
    fn part(&mut self, e: &IdedExpr) -> Option<usize> {
        match &e.expr {
            Expr::Ident(name) if name.starts_with('.') => self.absolute = Some(name.clone()),
            Expr::Ident(name) => return self.variables.iter().rfind(|known| known.0 == *name)?.1,
            Expr::Select(select) => {
                let object = self.part(&select.operand)?;
                let member = self.member(object, &select.field);
                return (!select.test).then_some(member);
            }
            Expr::Call(call) => return self.call(call),
            Expr::Comprehension(comprehension) => self.comprehension(comprehension),
            Expr::List(list) => list.elements.iter().for_each(|element| self.add(element)),
            Expr::Map(map) => {
                for entry in &map.entries {
                    if let EntryExpr::MapEntry(entry) = &entry.expr {
                        self.add(&entry.key);
                        self.add(&entry.value);
                    }
                }
            }
            Expr::Literal(_) | Expr::Struct(_) | Expr::Unspecified => (), // there are no struct types
        }
        None
    }

    fn call(&mut self, call: &CallExpr) -> Option<usize> {
        let operands: Vec<_> = call.target.as_deref().into_iter().chain(&call.args).collect();
        match (&call.func_name[..], &operands[..]) {
            (INDEX, [object, IdedExpr { expr: Expr::Literal(LiteralValue::String(name)), .. }]) => {
                return self.part(object).map(|object| self.member(object, name));
            }
            (INDEX, [list, IdedExpr { expr: Expr::Literal(LiteralValue::Int(_)), .. }]) => return self.elements(list),
            ("size", [container]) => _ = self.elements(container),
            _ => operands.iter().for_each(|operand| self.add(operand)),
        }
        None
    }

    fn comprehension(&mut self, c: &ComprehensionExpr) {
        let (outer, elements) = (self.variables.len(), self.elements(&c.iter_range));
        self.add(&c.accu_init);
        self.variables.push((c.accu_var.clone(), None));
        self.add(&c.result);
        self.variables.push((c.iter_var.clone(), elements));
        self.add(&c.loop_cond);
        self.add(&c.loop_step);
        self.variables.truncate(outer);
    }

    fn member(&mut self, object: usize, name: &str) -> usize {
        if let Some((_, known)) = self.all[object].members.iter().find(|member| member.0 == name) {
            return *known;
        }
        let new = self.push();
        self.all[object].members.push((name.into(), new));
        new
    }

    fn elements(&mut self, container: &IdedExpr) -> Option<usize> {
        let container = self.part(container)?;
        let elements = self.all[container].elements.unwrap_or_else(|| self.push());
        self.all[container].elements = Some(elements);
        Some(elements)
    }

    fn push(&mut self) -> usize {
        self.all.push(Need::default());
        self.all.len() - 1
    }
}
