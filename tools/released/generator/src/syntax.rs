//! Prints rustdoc's types, bounds and generics as Rust that is valid outside the library and outside any `impl`.

use crate::linked::Build;
use crate::names::{Names, Owner};
use rustdoc_types::{
    AssocItemConstraintKind, GenericArg, GenericArgs, GenericBound, GenericParamDef, GenericParamDefKind, Generics,
    Path, PreciseCapturingArg, Term, TraitBoundModifier, Type, WherePredicate,
};
use std::collections::{BTreeMap, BTreeSet};

/// What to print for a lifetime that the source leaves out.
#[derive(Clone, Copy, PartialEq)]
pub enum Elided {
    Keep,
    /// A new parameter each time, as in the header of an `impl`.
    Fresh,
    /// `'s`, the lifetime of `&self`, as in the result of a method.
    Receiver,
}

/// The generic context of one check, which grows while its types are printed.
#[derive(Clone)]
pub struct Scope<'a> {
    build: &'a Build,
    names: &'a Names,
    /// What stands for `Self`.
    pub self_type: String,
    /// What stands for `Self::Name`, where that is a parameter.
    pub associated: BTreeMap<String, String>,
    pub elided: Elided,
    pub parameters: Vec<String>,
    pub predicates: Vec<String>,
    /// The foreign names that were printed: path and short name.
    pub imports: BTreeSet<(String, String)>,
    /// The last of the libraries whose types were printed.
    pub owner: Option<&'a Owner>,
    /// Whether `_` was printed for something that users cannot name.
    pub has_gap: bool,
}

impl<'a> Scope<'a> {
    pub fn new(build: &'a Build, names: &'a Names) -> Self {
        Self {
            build,
            names,
            self_type: "Self".into(),
            associated: BTreeMap::new(),
            elided: Elided::Keep,
            parameters: Vec::new(),
            predicates: Vec::new(),
            imports: BTreeSet::new(),
            owner: None,
            has_gap: false,
        }
    }

    /// Adds parameters and their bounds. Returns the parameters, without those that stand for an `impl Trait`.
    pub fn declare(&mut self, generics: &Generics) -> Vec<String> {
        let mut declared = Vec::new();
        for GenericParamDef { name, kind } in &generics.params {
            let bounds = match kind {
                GenericParamDefKind::Type { is_synthetic: true, .. } => continue,
                GenericParamDefKind::Type { bounds, .. } => self.print_bounds(bounds),
                GenericParamDefKind::Lifetime { outlives } => outlives.join("+"),
                // One value stands for all: `items/src/demands.rs` has a constant of this name.
                GenericParamDefKind::Const { .. } => {
                    declared.push(name.clone());
                    continue;
                }
            };
            self.add_parameter(name);
            self.require(name, &bounds);
            declared.push(name.clone());
        }
        for predicate in &generics.where_predicates {
            match predicate {
                WherePredicate::BoundPredicate {
                    type_,
                    bounds,
                    generic_params,
                } => {
                    let subject = print_binder(generic_params) + &self.print_type(type_);
                    let bounds = self.print_bounds(bounds);
                    self.require(&subject, &bounds);
                }
                WherePredicate::LifetimePredicate { lifetime, outlives } => self.require(lifetime, &outlives.join("+")),
                WherePredicate::EqPredicate { .. } => unreachable!("stable Rust has no equality in `where`"),
            }
        }
        declared
    }

    pub fn add_parameter(&mut self, name: &str) {
        if !self.parameters.iter().any(|known| known == name) {
            self.parameters.push(name.into());
            self.parameters.sort_by_key(|name| !name.starts_with('\''));
        }
    }

    pub fn require(&mut self, subject: &str, bounds: &str) {
        // `?Sized` may be said only once, so it is a predicate of its own.
        if let Some(others) = bounds.strip_suffix("+?Sized").or(bounds.strip_prefix("?Sized+")) {
            self.require(subject, "?Sized");
            return self.require(subject, others);
        }
        let predicate = format!("{subject}:{bounds}");
        if !bounds.is_empty() && !self.predicates.contains(&predicate) {
            self.predicates.push(predicate);
        }
    }

    /// Returns whether users can write this type.
    pub fn can_name(&self, type_: &Type) -> bool {
        let mut trial = self.clone();
        trial.print_type(type_);
        !trial.has_gap
    }

    pub fn print_where(&self) -> String {
        enclose(" where ", &self.predicates, "")
    }

    /// Prints the generic context as the macros of `items/src/demands.rs` take it.
    pub fn print_context(&self) -> String {
        enclose("@[", &self.parameters, &format!("][{}] ", self.predicates.join(",")))
    }

    pub fn print_type(&mut self, type_: &Type) -> String {
        match type_ {
            Type::ResolvedPath(path) => self.print_path(path),
            Type::Generic(name) if name == "Self" => self.self_type.clone(),
            Type::Primitive(name) if name == "never" => "!".into(),
            Type::Generic(name) | Type::Primitive(name) => name.clone(),
            Type::Tuple(types) if types.len() == 1 => format!("({},)", self.print_type(&types[0])),
            Type::Tuple(types) => format!("({})", self.print_types(types)),
            Type::Slice(element) => format!("[{}]", self.print_type(element)),
            Type::Array { type_, len } => format!("[{};{len}]", self.print_type(type_)),
            Type::ImplTrait(bounds) => format!("impl {}", self.print_bounds(bounds)),
            Type::DynTrait(object) => {
                let traits = object.traits.iter();
                let mut bounds: Vec<String> = traits
                    .map(|bound| print_binder(&bound.generic_params) + &self.print_path(&bound.trait_))
                    .collect();
                bounds.extend(object.lifetime.as_ref().map(|lifetime| self.print_lifetime(lifetime)));
                format!("dyn {}", bounds.join("+"))
            }
            Type::FunctionPointer(pointer) => {
                let inputs: Vec<Type> = pointer.sig.inputs.iter().map(|(_, input)| input.clone()).collect();
                let call = self.print_call(&inputs, pointer.sig.output.as_ref());
                format!("{}fn{call}", print_binder(&pointer.generic_params))
            }
            Type::BorrowedRef {
                lifetime,
                is_mutable,
                type_,
            } => {
                let lifetime = self.print_lifetime(lifetime.as_deref().unwrap_or("'_")) + " ";
                let mutable = if *is_mutable { "mut " } else { "" };
                let mut target = self.print_type(type_);
                if matches!(**type_, Type::DynTrait(_) | Type::ImplTrait(_)) && target.contains('+') {
                    target = format!("({target})");
                }
                format!("&{}{mutable}{target}", lifetime.trim_start_matches("'_ "))
            }
            Type::QualifiedPath {
                name,
                args,
                self_type,
                trait_,
            } => {
                let is_own = matches!(&**self_type, Type::Generic(name) if name == "Self");
                if let Some(parameter) = self.associated.get(name).filter(|_| is_own) {
                    return parameter.clone();
                }
                let (owner, arguments) = (self.print_type(self_type), self.print_arguments(args.as_deref()));
                match trait_ {
                    // rustdoc leaves the path empty where the source has the short form, `S::Process`.
                    Some(path) if !path.path.is_empty() || !self.parameters.contains(&owner) => {
                        let bound = self.print_path(path);
                        // A type alias need not state the bounds of its parameters.
                        if self.parameters.contains(&owner) && self.predicates.is_empty() {
                            self.require(&owner, &bound);
                        }
                        format!("<{owner} as {bound}>::{name}{arguments}")
                    }
                    _ => format!("{owner}::{name}{arguments}"),
                }
            }
            Type::Infer | Type::Pat { .. } | Type::RawPointer { .. } => panic!("{type_:?} is not supported yet"),
        }
    }

    pub fn print_path(&mut self, path: &Path) -> String {
        let Some(name) = self.names.get(self.build, path.id) else {
            self.has_gap = true;
            return "_".into();
        };
        self.owner = self.owner.max(name.owner.as_ref());
        if let Some(from) = name.path.as_ref().filter(|_| name.owner.is_none()) {
            self.imports.insert((from.clone(), name.short.clone()));
        }
        name.short.clone() + &self.print_arguments(path.args.as_deref())
    }

    pub fn print_bounds(&mut self, bounds: &[GenericBound]) -> String {
        let printed = bounds.iter().map(|bound| match bound {
            GenericBound::TraitBound {
                trait_,
                generic_params,
                modifier,
            } => {
                let maybe = if *modifier == TraitBoundModifier::Maybe {
                    "?"
                } else {
                    ""
                };
                format!("{}{maybe}{}", print_binder(generic_params), self.print_path(trait_))
            }
            GenericBound::Outlives(lifetime) => self.print_lifetime(lifetime),
            GenericBound::Use(captures) => {
                let captures = captures.iter().map(|capture| match capture {
                    PreciseCapturingArg::Lifetime(lifetime) => self.print_lifetime(lifetime),
                    PreciseCapturingArg::Param(name) => name.clone(),
                });
                format!("use<{}>", captures.collect::<Vec<_>>().join(","))
            }
        });
        printed.collect::<Vec<_>>().join("+")
    }

    fn print_types(&mut self, types: &[Type]) -> String {
        types
            .iter()
            .map(|type_| self.print_type(type_))
            .collect::<Vec<_>>()
            .join(",")
    }

    /// Prints `(A,B)->C` of a function pointer or closure, whose elided lifetimes are its own.
    fn print_call(&mut self, inputs: &[Type], output: Option<&Type>) -> String {
        let outer = std::mem::replace(&mut self.elided, Elided::Keep);
        let output = output.map(|output| format!("->{}", self.print_type(output)));
        let call = format!("({}){}", self.print_types(inputs), output.unwrap_or_default());
        self.elided = outer;
        call
    }

    fn print_arguments(&mut self, arguments: Option<&GenericArgs>) -> String {
        let (arguments, constraints) = match arguments {
            None | Some(GenericArgs::ReturnTypeNotation) => return String::new(),
            Some(GenericArgs::Parenthesized { inputs, output }) => return self.print_call(inputs, output.as_ref()),
            Some(GenericArgs::AngleBracketed { args, constraints }) => (args, constraints),
        };
        let mut printed = Vec::new();
        for argument in arguments {
            printed.push(match argument {
                GenericArg::Lifetime(lifetime) => self.print_lifetime(lifetime),
                GenericArg::Type(type_) => self.print_type(type_),
                GenericArg::Const(constant) => constant.expr.clone(),
                GenericArg::Infer => "_".into(),
            });
        }
        for constraint in constraints {
            let binding = match &constraint.binding {
                AssocItemConstraintKind::Equality(Term::Type(type_)) => format!("={}", self.print_type(type_)),
                AssocItemConstraintKind::Equality(Term::Constant(constant)) => format!("={}", constant.expr),
                AssocItemConstraintKind::Constraint(bounds) => format!(":{}", self.print_bounds(bounds)),
            };
            printed.push(format!("{}{binding}", constraint.name));
        }
        enclose("<", &printed, ">")
    }

    fn print_lifetime(&mut self, lifetime: &str) -> String {
        let name = match self.elided {
            Elided::Fresh if lifetime == "'_" => format!("'i{}", self.parameters.len()),
            Elided::Receiver if lifetime == "'_" => "'s".into(),
            _ => return lifetime.into(),
        };
        self.add_parameter(&name);
        name
    }
}

/// Returns the parts between `open` and `close`, or nothing if there are none.
pub fn enclose(open: &str, parts: &[String], close: &str) -> String {
    if parts.is_empty() {
        return String::new();
    }
    format!("{open}{}{close}", parts.join(","))
}

/// Prints `<'a>`, or nothing.
pub fn print_names(parameters: &[GenericParamDef]) -> String {
    let names: Vec<String> = parameters.iter().map(|parameter| parameter.name.clone()).collect();
    enclose("<", &names, ">")
}

/// Prints `for<'a> `, or nothing.
pub fn print_binder(parameters: &[GenericParamDef]) -> String {
    if parameters.is_empty() {
        return String::new();
    }
    format!("for{} ", print_names(parameters))
}
