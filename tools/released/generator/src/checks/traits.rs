//! What is demanded of a trait: that code which uses it, and code which implements it, both still compile.

use super::{List, name_of};
use crate::exports::is_hidden;
use crate::syntax::{Scope, enclose, print_names};
use rustdoc_types::{Function, Impl, ItemEnum, Trait, Type};

impl<'a> List<'a> {
    /// Demands what the users of a trait rely on, for any `Z` that implements it, and then what its implementors do.
    pub(super) fn add_trait(&mut self, mut scope: Scope<'a>, bound: &str, definition: &Trait) {
        // A trait without members that every suitable type has is only a name for its supertraits.
        let is_blanket = |id| {
            matches!(
                self.build.index.get(id).map(|item| &item.inner),
                Some(ItemEnum::Impl(Impl {
                    for_: Type::Generic(_),
                    ..
                }))
            )
        };
        let is_alias = definition.items.is_empty() && definition.implementations.iter().any(is_blanket);
        if !is_alias && !self.is_sealed(definition) {
            self.add_implementor(scope.clone(), bound, definition, false);
            self.add_implementor(scope.clone(), bound, definition, true);
        }
        let mut members = definition.items.iter().map(|id| &self.build.index[id]);
        if definition.is_dyn_compatible && !members.any(|item| matches!(item.inner, ItemEnum::AssocType { .. })) {
            self.add_bound(&scope, &format!("&dyn {bound}"), "Copy");
        }
        scope.add_parameter("Z");
        scope.require("Z", bound);
        let mut supers = scope.clone();
        let bounds = supers.print_bounds(&definition.bounds);
        self.add_bound(&supers, "Z", &bounds);
        for member in self.list_offered(&definition.items) {
            let (mut scope, path) = (scope.clone(), format!("<Z as {bound}>::{}", name_of(member)));
            match &member.inner {
                ItemEnum::AssocType { generics, bounds, .. } => {
                    let path = path + &enclose("<", &scope.declare(generics), ">");
                    let bounds = scope.print_bounds(bounds);
                    let line = format!("bounded!({}{path}: {bounds});", scope.print_context());
                    self.push(&scope, line);
                }
                _ => self.add_member(scope, &path, member),
            }
        }
    }

    /// Returns whether a trait requires a hidden method, so that users are not meant to implement it.
    fn is_sealed(&self, definition: &Trait) -> bool {
        let mut members = definition.items.iter().map(|id| &self.build.index[id]);
        members
            .any(|item| is_hidden(item) && matches!(item.inner, ItemEnum::Function(Function { has_body: false, .. })))
    }

    /// Implements a trait for a new type, with its required members or with all. Its associated types are parameters
    /// that have the old bounds and no more.
    fn add_implementor(&mut self, mut scope: Scope, bound: &str, definition: &Trait, with_provided: bool) {
        let members = || self.list_offered(&definition.items);
        scope.self_type = "Self".into();
        let types = members().filter(|member| matches!(member.inner, ItemEnum::AssocType { .. }));
        scope.associated = types
            .map(|member| (name_of(member).into(), format!("Z{}", name_of(member))))
            .collect();
        // Without a parameter, `where Self: Supertrait` would have to be true.
        let own: Vec<String> = scope.associated.values().cloned().chain(["Z".into()]).collect();
        own.iter().for_each(|name| scope.add_parameter(name));
        let supers = scope.print_bounds(&definition.bounds);
        scope.require("Self", &supers);
        let mut body = String::new();
        for member in members() {
            let name = name_of(member);
            match &member.inner {
                ItemEnum::AssocType { generics, bounds, .. } => {
                    let bounds = scope.print_bounds(bounds);
                    scope.require(&format!("Z{name}"), &bounds);
                    body += &format!("type {name}{}=Z{name};", print_names(&generics.params));
                }
                ItemEnum::AssocConst { type_, value } if with_provided || value.is_none() => {
                    body += &format!("const {name}:{}=panic!();", scope.print_type(type_));
                }
                ItemEnum::Function(function) if with_provided || !function.has_body => {
                    body += &print_stub(&mut scope, name, function);
                }
                _ => {}
            }
        }
        let (own, all, clause) = (own.join(","), scope.parameters.join(","), scope.print_where());
        let line =
            format!("const _:()={{struct New<{own}>({own});impl<{all}> {bound} for New<{own}>{clause}{{{body}}}}};");
        self.push(&scope, line);
    }
}

/// Prints a trait's method with a body that fits its signature.
fn print_stub(outer: &mut Scope, name: &str, function: &Function) -> String {
    let mut scope = outer.clone();
    scope.predicates.clear();
    let generics = enclose("<", &scope.declare(&function.generics), ">");
    let inputs = function.sig.inputs.iter();
    let inputs: Vec<String> = inputs
        .map(|(name, input)| {
            format!(
                "{}:{}",
                if name == "self" { "self" } else { "_" },
                scope.print_type(input)
            )
        })
        .collect();
    let output = function
        .sig
        .output
        .as_ref()
        .map(|output| format!("->{}", scope.print_type(output)));
    // An `impl Trait` needs a type that has the trait, which that of a loop has not. `()` has all that occur so far.
    let body = match function.sig.output {
        Some(Type::ImplTrait(_)) => "",
        _ => "loop{}",
    };
    let qualifier = if function.header.is_async { "async " } else { "" };
    let stub = format!(
        "{qualifier}fn {name}{generics}({}){}{}{{{body}}}",
        inputs.join(","),
        output.unwrap_or_default(),
        scope.print_where()
    );
    (outer.imports, outer.has_gap) = (scope.imports, scope.has_gap);
    stub
}
