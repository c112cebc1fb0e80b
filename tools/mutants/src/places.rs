//! Finds the mutation sites in a source file, and their replacements.
//!
//! The operators are those of cargo-mutants (comparisons, connectives, arithmetic, negations, function bodies, `match`
//! arms and guards), plus statement deletion. There is no selection: anything that compiles is a mutant.

use std::ops::Range;

use proc_macro2::TokenStream;
use syn::parse::{ParseStream, Parser};
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{
    Attribute, BinOp, Block, Expr, ExprBinary, ExprMatch, ExprRepeat, ExprUnary, FnArg, Ident, ImplItemFn, Item,
    ItemFn, Macro, Pat, ReturnType, Signature, Stmt, Token, Type, UnOp,
};

use crate::planted::{constant, is_planted_arm};

/// A mutation site.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Place {
    /// The enclosing function, qualified by its type.
    pub function: String,
    /// The byte range of the original code.
    pub piece: Range<usize>,
    pub form: Form,
    /// The replacements, one per mutant.
    pub others: Vec<String>,
    /// For each mutant, a condition that holds whenever it would behave differently. Empty if there is no telling.
    pub probes: Vec<String>,
}

/// The kind of mutation at a site.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Form {
    /// The expression is replaced.
    Expression,
    /// The statement is deleted.
    Statement,
    /// The function returns immediately. The range is empty and marks the start of the body.
    Body,
    /// The arm is skipped. The range is empty and marks where a guard would go.
    Arm,
    /// The guard always holds.
    Guard,
}

/// Returns a file's mutation sites, outer ones first.
///
/// # Errors
/// Fails if the source is not valid Rust.
pub fn of(source: &str) -> syn::Result<Vec<Place>> {
    let file = syn::parse_file(source)?;
    let mut visitor = Visitor {
        source,
        function: String::new(),
        of_type: String::new(),
        places: Vec::new(),
    };
    visitor.visit_file(&file);
    Ok(visitor.places)
}

struct Visitor<'s> {
    source: &'s str,
    /// The function being visited, or empty outside functions.
    function: String,
    of_type: String,
    places: Vec<Place>,
}

/// Traits whose methods only format or serialize.
const SHOWING: [&str; 5] = ["Display", "Debug", "Error", "Serialize", "Deserialize"];

/// Parts of the names of functions that serve only the harness: its searches, its checks and the planted bugs.
const FOR_TOOLS: [&str; 8] = [
    "::distinguish",
    "::reseed",
    "::describe",
    "found",
    "::longest_wait",
    "mutant_",
    "Store::answered",
    "Store::with_bug",
];
/// The functions through which the examples' adapters look at a node, or a node at its planted bug.
const FOR_ADAPTERS: [&str; 9] = [
    "Node::is",
    "Node::stand",
    "Node::chosen",
    "Node::next",
    "Node::latest",
    "Node::serves",
    "Node::take_events",
    "Node::take_applied",
    "Replica::take_repairs",
];
/// How statements begin that only report to the harness or drive a planted bug.
const REPORTING: [&str; 11] = [
    "self.events.push(",
    "self.applied.push(",
    "self.repairs+=",
    "self.observer.",
    "observer.",
    "self.contract.",
    "Contract::audit(",
    "traced::",
    "ctx.tell(",
    "self.mutant_",
    "self.store.mutant_",
];

/// Returns whether an item is compiled only for tests or with planted bugs.
fn is_left_out(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| {
        let text = match &attribute.meta {
            syn::Meta::List(list) if list.path.is_ident("cfg") => list.tokens.to_string(),
            meta => return meta.path().is_ident("test"),
        };
        text.contains("test") || text.contains("\"bugs\"") && !text.contains("not")
    })
}

impl Visitor<'_> {
    fn text(&self, piece: Range<usize>) -> &str {
        &self.source[piece]
    }

    fn of(&self, piece: &impl Spanned) -> String {
        self.text(piece.span().byte_range()).to_owned()
    }

    fn add(&mut self, piece: Range<usize>, form: Form, others: Vec<String>, probes: Vec<String>) {
        if !self.function.is_empty() && !others.is_empty() {
            let function = self.function.clone();
            self.places.push(Place {
                function,
                piece,
                form,
                others,
                probes,
            });
        }
    }

    /// Adds a site at which an expression is replaced.
    fn replace(&mut self, original: &impl Spanned, others: Vec<String>) {
        let text = self.of(original);
        let probes = others.iter().map(|other| format!("({other}) != ({text})")).collect();
        self.add(original.span().byte_range(), Form::Expression, others, probes);
    }

    /// Returns the condition that a function does not return `value` anyway.
    fn returns_other_than(&self, value: &str, signature: &Signature, block: &Block) -> Option<String> {
        let is_query = signature.output != ReturnType::Default && !self.of(signature).contains("&mut");
        let result = is_query.then(|| format!("(|| {} {})()", self.of(&signature.output), self.of(block)))?;
        match value {
            "None" => Some(format!("{result}.is_some()")),
            _ if value.contains("Default") => None,
            _ => Some(format!("{result} != {value}")),
        }
    }

    /// Returns the condition that a statement has an effect.
    fn has_effect(&self, statement: &Stmt) -> Option<String> {
        match statement {
            Stmt::Expr(Expr::If(of), _) => Some(format!("if {} {{ true }} else {{ false }}", self.of(&*of.cond))),
            Stmt::Expr(Expr::Assign(of), _) => Some(format!("({}) != ({})", self.of(&*of.left), self.of(&*of.right))),
            _ => None,
        }
    }

    /// Visits a function, unless it is `const`.
    fn function(&mut self, attributes: &[Attribute], signature: &Signature, block: &Block) {
        if is_left_out(attributes) || signature.constness.is_some() {
            return;
        }
        let name = signature.ident.to_string();
        let name = match &*self.of_type {
            "" => name,
            of_type => format!("{of_type}::{name}"),
        };
        if FOR_TOOLS.iter().any(|part| name.contains(part)) || FOR_ADAPTERS.contains(&&*name) {
            return;
        }
        let outer = std::mem::replace(&mut self.function, name);
        let begin = block.brace_token.span.open().byte_range().end;
        let values = returned(signature);
        let probes = values
            .iter()
            .filter_map(|value| self.returns_other_than(value, signature, block))
            .collect();
        self.add(begin..begin, Form::Body, values, probes);
        self.visit_block(block);
        self.function = outer;
    }
}

/// Returns the values that a mutated function may return immediately.
fn returned(signature: &Signature) -> Vec<String> {
    let values: &[&str] = match &signature.output {
        ReturnType::Default => &["()"],
        ReturnType::Type(_, of) => match &**of {
            Type::Path(path) => {
                let last = path.path.segments.last().expect("a path has segments");
                match &*last.ident.to_string() {
                    "bool" => &["false", "true"],
                    "u8" | "u16" | "u32" | "u64" | "usize" | "Index" | "Term" => &["0", "1"],
                    "Option" => &["None"],
                    "Result" => &["Ok(Default::default())"],
                    _ => &["Default::default()"],
                }
            }
            _ => &[],
        },
    };
    values.iter().map(|value| (*value).to_owned()).collect()
}

/// Returns whether a condition binds names and therefore cannot be moved.
fn binds(expression: &Expr) -> bool {
    match expression {
        Expr::Let(_) => true,
        Expr::Binary(binary) => binds(&binary.left) || binds(&binary.right),
        _ => false,
    }
}

/// Returns the replacements for an operator.
fn others(operator: &BinOp) -> &'static [&'static str] {
    match operator {
        BinOp::Lt(_) => &["<=", ">="],
        BinOp::Le(_) => &["<", ">"],
        BinOp::Gt(_) => &[">=", "<="],
        BinOp::Ge(_) => &[">", "<"],
        BinOp::Eq(_) => &["!="],
        BinOp::Ne(_) => &["=="],
        BinOp::And(_) => &["||"],
        BinOp::Or(_) => &["&&"],
        BinOp::Add(_) => &["-"],
        BinOp::Sub(_) => &["+"],
        BinOp::Mul(_) => &["/"],
        BinOp::Div(_) => &["*"],
        BinOp::Rem(_) => &["/"],
        BinOp::BitAnd(_) => &["|"],
        BinOp::BitOr(_) => &["&"],
        BinOp::Shl(_) => &[">>"],
        BinOp::Shr(_) => &["<<"],
        BinOp::AddAssign(_) => &["-="],
        BinOp::SubAssign(_) => &["+="],
        _ => &[],
    }
}

/// Extracts the correct branch of a `mutate!` invocation.
fn right_code(of: &Macro) -> Option<Expr> {
    let parse = |input: ParseStream<'_>| {
        input.parse::<Expr>()?;
        input.parse::<Token![,]>()?;
        input.parse::<Ident>()?;
        while input.parse::<Option<Token![|]>>()?.is_some() {
            input.parse::<Ident>()?;
        }
        input.parse::<Token![,]>()?;
        let right = input.parse::<Expr>()?;
        input.parse::<TokenStream>()?;
        Ok(right)
    };
    of.path
        .is_ident("mutate")
        .then(|| parse.parse2(of.tokens.clone()).ok())
        .flatten()
}

/// Returns whether a statement can be deleted: it binds nothing and its value is unused.
fn can_go(statement: &Stmt) -> bool {
    match statement {
        Stmt::Expr(Expr::If(condition), _) => condition.else_branch.is_none(),
        Stmt::Expr(Expr::Assign(_) | Expr::Call(_) | Expr::MethodCall(_) | Expr::ForLoop(_), Some(_)) => true,
        Stmt::Expr(Expr::ForLoop(_), None) => true,
        Stmt::Expr(Expr::Binary(binary), Some(_)) => matches!(binary.op, BinOp::AddAssign(_) | BinOp::SubAssign(_)),
        _ => false,
    }
}

impl<'ast> Visit<'ast> for Visitor<'_> {
    fn visit_item(&mut self, item: &'ast Item) {
        match item {
            Item::Fn(ItemFn { attrs, sig, block, .. }) => self.function(attrs, sig, block),
            Item::Impl(of) => {
                let is_showing = of.trait_.as_ref().is_some_and(|(path, _)| {
                    path.segments
                        .last()
                        .is_some_and(|last| SHOWING.iter().any(|name| last.ident == name))
                });
                if is_left_out(&of.attrs) || is_showing {
                    return;
                }
                let of_type = self.of(&*of.self_ty);
                let outer = std::mem::replace(&mut self.of_type, of_type);
                visit::visit_item_impl(self, of);
                self.of_type = outer;
            }
            Item::Mod(of) if !is_left_out(&of.attrs) => visit::visit_item_mod(self, of),
            // Constants, types and macro definitions have no runtime behaviour.
            _ => {}
        }
    }

    fn visit_impl_item_fn(&mut self, of: &'ast ImplItemFn) {
        self.function(&of.attrs, &of.sig, &of.block);
    }

    fn visit_fn_arg(&mut self, _: &'ast FnArg) {}
    fn visit_type(&mut self, _: &'ast Type) {}
    fn visit_pat(&mut self, _: &'ast Pat) {}
    fn visit_attribute(&mut self, _: &'ast Attribute) {}

    fn visit_macro(&mut self, of: &'ast Macro) {
        if let Some(right) = right_code(of) {
            self.visit_expr(&right);
        }
    }

    /// The length of an array is a constant.
    fn visit_expr_repeat(&mut self, of: &'ast ExprRepeat) {
        self.visit_expr(&of.expr);
    }

    fn visit_block(&mut self, block: &'ast Block) {
        let is_alone = block.stmts.len() == 1;
        for statement in &block.stmts {
            let text = self.of(statement).replace(char::is_whitespace, "");
            let is_planted = matches!(statement, Stmt::Expr(Expr::If(of), _)
                if of.else_branch.is_none() && constant(&of.cond) == Some(false));
            if is_planted || REPORTING.iter().any(|start| text.starts_with(start)) {
                continue;
            }
            if can_go(statement) && !is_alone {
                let probes = self.has_effect(statement).into_iter().collect();
                self.add(
                    statement.span().byte_range(),
                    Form::Statement,
                    vec![String::new()],
                    probes,
                );
            }
            self.visit_stmt(statement);
        }
    }

    fn visit_expr(&mut self, expression: &'ast Expr) {
        if constant(expression).is_none() {
            visit::visit_expr(self, expression);
        }
    }

    fn visit_expr_binary(&mut self, binary: &'ast ExprBinary) {
        let is_movable = |side: &Expr| !binds(side) && constant(side).is_none();
        if is_movable(&binary.left) && is_movable(&binary.right) {
            let (left, right) = (self.of(&*binary.left), self.of(&*binary.right));
            let others = others(&binary.op).iter().map(|op| format!("{left} {op} {right}"));
            self.replace(binary, others.collect());
        }
        visit::visit_expr_binary(self, binary);
    }

    fn visit_expr_unary(&mut self, unary: &'ast ExprUnary) {
        if matches!(unary.op, UnOp::Not(_)) {
            let others = vec![self.of(&*unary.expr)];
            self.replace(unary, others);
        }
        visit::visit_expr_unary(self, unary);
    }

    fn visit_expr_match(&mut self, of: &'ast ExprMatch) {
        // `None` parses like a binding.
        let is_name = |name: &Ident| name.to_string().starts_with(|c: char| c.is_lowercase());
        let is_open = |pattern: &Pat| match pattern {
            Pat::Wild(_) => true,
            Pat::Ident(of) => of.subpat.is_none() && is_name(&of.ident),
            _ => false,
        };
        let has_rest = of.arms.last().is_some_and(|arm| is_open(&arm.pat));
        self.visit_expr(&of.expr);
        for (number, arm) in of.arms.iter().enumerate() {
            let (pattern, guard) = match &arm.pat {
                Pat::Guard(guarded) => (&*guarded.pat, Some(&*guarded.guard)),
                pattern => (pattern, None),
            };
            if is_left_out(&arm.attrs) || is_planted_arm(&of.expr, pattern) {
                continue;
            }
            let end = pattern.span().byte_range().end;
            match guard {
                Some(guard) => {
                    let probes = vec![format!("!({})", self.of(guard))];
                    self.add(guard.span().byte_range(), Form::Guard, vec!["true".to_owned()], probes);
                    self.visit_expr(guard);
                }
                None if has_rest && number + 1 < of.arms.len() => {
                    self.add(end..end, Form::Arm, vec![String::new()], Vec::new());
                }
                None => {}
            }
            self.visit_expr(&arm.body);
        }
    }
}
