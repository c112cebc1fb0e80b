//! What is demanded of each kind of public item. The macros in the lines are those of `items/src/demands.rs`.
//!
//! A function is called, not compared with its old type, so that it may become more general. What cannot be written
//! outside the library becomes a comment `// not checked`, so that the list shows its own gaps.

mod traits;

use crate::exports::{Exceptions, Export, is_hidden, list_exports};
use crate::linked::Build;
use crate::names::Names;
use crate::syntax::{Elided, Scope, enclose, print_binder, print_names};
use rustdoc_types::{
    Attribute, Enum, Function, Generics, Id, Impl, Item, ItemEnum, Struct, StructKind, Type, VariantKind,
};

/// Stands for a name that no other line of the file has.
pub const FRESH_NAME: &str = "§";

/// Traits that rustdoc lists and stable Rust cannot name, and `Drop`, which is no promise.
const IGNORED_TRAITS: [&str; 5] = ["Drop", "Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin"];
/// What `Auto` stands for.
const AUTO_TRAITS: [&str; 5] = ["RefUnwindSafe", "Send", "Sync", "Unpin", "UnwindSafe"];

/// One demand. Those that differ only in `part` share a line.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct Check {
    /// The item that it is about, to sort by. Imports have none and come first.
    subject: String,
    head: String,
    pub part: String,
    separator: &'static str,
    tail: &'static str,
}

impl Check {
    /// Returns the line with all its parts.
    pub fn join(&self, parts: &[String]) -> String {
        let mut parts: Vec<&str> = parts.iter().map(String::as_str).collect();
        if AUTO_TRAITS.iter().all(|name| parts.contains(name)) {
            parts.retain(|part| !AUTO_TRAITS.contains(part));
            parts.push("Auto");
        }
        format!("{}{}{}", self.head, parts.join(self.separator), self.tail)
    }
}

/// Returns the checks of one build of a library.
pub fn collect(build: &Build, exceptions: &Exceptions, names: &Names) -> Vec<Check> {
    let mut list = List {
        build,
        names,
        subject: String::new(),
        checks: Vec::new(),
    };
    for export in list_exports(build, exceptions) {
        list.add_export(&export);
    }
    for item in build.index.values() {
        if let ItemEnum::Impl(block) = &item.inner
            && !block.is_negative
            && !is_hidden(item)
            && list.is_listed_here(block)
        {
            list.add_impl(block);
        }
    }
    list.checks
}

struct List<'a> {
    build: &'a Build,
    names: &'a Names,
    subject: String,
    checks: Vec<Check>,
}

impl<'a> List<'a> {
    /// Returns the fields, variants or members that are not hidden.
    fn list_offered<'i>(&self, ids: &'i [Id]) -> impl Iterator<Item = &'a Item> + use<'a, 'i> {
        let index = &self.build.index;
        ids.iter().map(|id| &index[id]).filter(|item| !is_hidden(item))
    }

    /// Returns whether an `impl` belongs in this library's list: it is the last whose types the header names.
    /// A build also holds the impls of the libraries below it, and those of types and traits that nobody offers.
    fn is_listed_here(&self, block: &Impl) -> bool {
        let mut header = Scope::new(self.build, self.names);
        header.print_type(&block.for_);
        if let Some(trait_) = &block.trait_ {
            header.print_path(trait_);
        }
        !header.has_gap && header.owner.is_some_and(|owner| owner.library == self.build.library)
    }

    fn add_export(&mut self, Export { path, id }: &Export) {
        let mut scope = Scope::new(self.build, self.names);
        let item = self.build.index.get(id);
        self.subject.clone_from(path);
        if let Some(name) = self.names.get(self.build, *id) {
            self.subject.clone_from(&name.short);
            match (item, &name.path) {
                (Some(item), Some(usual)) if usual == path => {
                    self.import("pub use", path, &name.short);
                    self.add_definition(item, &name.short);
                }
                (_, usual) => self.push(
                    &scope,
                    format!("same!({path},{});", usual.as_ref().unwrap_or(&name.short)),
                ),
            }
            return;
        }
        match item.map(|item| &item.inner) {
            Some(ItemEnum::Function(function)) => self.add_call(scope, path, function),
            Some(ItemEnum::Constant { type_, .. }) => self.add_constant(scope, path, type_),
            Some(ItemEnum::Static(value)) => {
                let line = format!("static {FRESH_NAME}:&{}=&{path};", scope.print_type(&value.type_));
                self.push(&scope, line);
            }
            // Modules, macros, and the items of other people's crates.
            _ => self.import("use", path, "_"),
        }
    }

    fn add_definition(&mut self, item: &Item, short: &str) {
        let mut scope = Scope::new(self.build, self.names);
        let generics = find_generics(item).expect("only types and traits have short names");
        let declare = |scope: &mut Scope| format!("{short}{}", enclose("<", &scope.declare(generics), ">"));
        if let ItemEnum::Trait(definition) = &item.inner {
            scope.self_type = "Z".into();
            let bound = declare(&mut scope);
            return self.add_trait(scope, &bound, definition);
        }
        scope.self_type = declare(&mut scope.clone());
        declare(&mut scope);
        match &item.inner {
            ItemEnum::Struct(definition) => self.add_struct(scope, item, definition),
            ItemEnum::Enum(definition) => self.add_enum(scope, item, definition),
            ItemEnum::TypeAlias(alias) => {
                let target = scope.print_type(&alias.type_);
                let line = format!("alias!({}{} = {target});", scope.print_context(), scope.self_type);
                self.push(&scope, line);
            }
            _ => unreachable!("only types and traits have generics and a short name"),
        }
    }

    fn add_struct(&mut self, mut scope: Scope, item: &Item, definition: &Struct) {
        let (fields, has_private) = match &definition.kind {
            StructKind::Unit => (Vec::new(), false),
            StructKind::Tuple(fields) => (fields.iter().flatten().copied().collect(), fields.contains(&None)),
            StructKind::Plain {
                fields,
                has_stripped_fields,
            } => (fields.clone(), *has_stripped_fields),
        };
        let offered: Vec<Id> = self.list_offered(&fields).map(|field| field.id).collect();
        let is_open = has_private || offered != fields || is_non_exhaustive(item);
        let fields = offered;
        let (context, type_) = (scope.print_context(), scope.self_type.clone());
        let constructor = match definition.kind {
            StructKind::Unit if !is_open => format!(" as {type_}"),
            StructKind::Tuple(_) if !is_open => {
                format!(" as fn({})->{type_}", self.print_field_types(&mut scope, &fields))
            }
            _ => String::new(),
        };
        if !(is_open && fields.is_empty()) {
            let fields = self.print_fields(&mut scope, &fields, is_open);
            scope.has_gap = false; // The macro takes `_` for a type.
            self.push(&scope, format!("fields!({context}{type_} {fields}{constructor});"));
        }
    }

    fn add_enum(&mut self, mut scope: Scope, item: &Item, definition: &Enum) {
        let mut variants = Vec::new();
        for variant in self.list_offered(&definition.variants) {
            let ItemEnum::Variant(shape) = &variant.inner else {
                unreachable!("an enum has variants")
            };
            let is_open = is_non_exhaustive(variant);
            let fields = match &shape.kind {
                VariantKind::Struct { fields, .. } => self.print_fields(&mut scope, fields, is_open),
                // From outside, a non-exhaustive variant can only be matched with braces.
                _ if is_open => "{;..}".into(),
                VariantKind::Plain => String::new(),
                VariantKind::Tuple(fields) => {
                    let fields: Vec<Id> = fields.iter().flatten().copied().collect();
                    format!("({})", self.print_field_types(&mut scope, &fields))
                }
            };
            variants.push(format!("{}{fields}", name_of(variant)));
        }
        let has_hidden = definition.has_stripped_variants || variants.len() < definition.variants.len();
        let rest = if is_non_exhaustive(item) || has_hidden {
            ";.."
        } else {
            ""
        };
        let (context, variants) = (scope.print_context(), variants.join(","));
        scope.has_gap = false; // The macro takes `_` for a type.
        self.push(
            &scope,
            format!("variants!({context}{} {{{variants}{rest}}});", scope.self_type),
        );
    }

    fn print_fields(&self, scope: &mut Scope, fields: &[Id], is_open: bool) -> String {
        let print = |id: &Id| {
            format!(
                "{}:{}",
                name_of(&self.build.index[id]),
                self.print_field_types(scope, &[*id])
            )
        };
        let fields: Vec<String> = fields.iter().map(print).collect();
        format!("{{{}{}}}", fields.join(","), if is_open { ";.." } else { "" })
    }

    fn print_field_types(&self, scope: &mut Scope, fields: &[Id]) -> String {
        let types = fields.iter().map(|id| match &self.build.index[id].inner {
            ItemEnum::StructField(type_) => scope.print_type(type_),
            _ => unreachable!("a field is a field"),
        });
        types.collect::<Vec<_>>().join(",")
    }

    fn add_impl(&mut self, block: &Impl) {
        let mut scope = Scope::new(self.build, self.names);
        scope.elided = Elided::Fresh;
        scope.self_type = scope.print_type(&block.for_);
        scope.declare(&block.generics);
        self.subject = scope.self_type.split('<').next().unwrap_or_default().into();
        // The impl of an auto trait leaves out the bounds that the type itself has.
        if let Type::ResolvedPath(path) = &block.for_
            && block.is_synthetic
        {
            scope.declare(find_generics(&self.build.index[&path.id]).expect("a type has generics"));
        }
        let members = self.list_offered(&block.items);
        let Some(trait_) = &block.trait_ else {
            scope.elided = Elided::Keep;
            let owner = if scope.self_type.contains('<') {
                format!("<{}>", scope.self_type)
            } else {
                scope.self_type.clone()
            };
            return members
                .for_each(|member| self.add_member(scope.clone(), &format!("{owner}::{}", name_of(member)), member));
        };
        if IGNORED_TRAITS.contains(&trait_.path.rsplit("::").next().unwrap_or_default()) {
            return;
        }
        let mut bound = scope.print_path(trait_);
        for member in members {
            if let ItemEnum::AssocType {
                generics,
                type_: Some(type_),
                ..
            } = &member.inner
                && scope.can_name(type_)
            {
                let open = bound
                    .strip_suffix('>')
                    .map_or(format!("{bound}<"), |open| format!("{open},"));
                let (binder, arguments) = (print_binder(&generics.params), print_names(&generics.params));
                bound = format!(
                    "{binder}{open}{}{arguments}={}>",
                    name_of(member),
                    scope.print_type(type_)
                );
            }
        }
        // This form needs no parameter, so it shares the line of the type's other traits.
        if bound == "Deserialize<'de>" && scope.parameters == ["'de"] && scope.predicates.is_empty() {
            (bound, scope.parameters) = ("DeserializeOwned".into(), Vec::new());
        }
        self.add_bound(&scope, &scope.self_type, &bound);
    }

    fn add_member(&mut self, scope: Scope, path: &str, member: &Item) {
        match &member.inner {
            ItemEnum::Function(function) => self.add_call(scope, path, function),
            ItemEnum::AssocConst { type_, .. } => self.add_constant(scope, path, type_),
            _ => unreachable!("{path}: stable Rust has no other members"),
        }
    }

    fn add_constant(&mut self, mut scope: Scope, path: &str, type_: &Type) {
        if !scope.can_name(type_) {
            let line = format!("fn {FRESH_NAME}(){{let _:{}={path};}}", scope.print_type(type_));
            scope.has_gap = false; // In a function's body, `_` is a type.
            return self.push(&scope, line);
        }
        let type_ = scope.print_type(type_);
        let line = match enclose("<", &scope.parameters, ">").as_str() {
            "" => format!("const _:{type_}={path};"),
            generics => format!(
                "const fn {FRESH_NAME}{generics}()->{type_}{}{{{path}}}",
                scope.print_where()
            ),
        };
        self.push(&scope, line);
    }

    /// Writes a function with the old signature that passes its arguments on.
    fn add_call(&mut self, mut scope: Scope, path: &str, function: &Function) {
        let mut explicit = scope.declare(&function.generics);
        explicit.retain(|name| !name.starts_with('\''));
        // Outside an `impl`, the result does not borrow from `self` unless the lifetime is spelled out.
        let receiver = function
            .sig
            .inputs
            .first()
            .filter(|(name, _)| name == "self")
            .map(|(_, type_)| type_);
        let receiver_lifetime = match receiver {
            Some(Type::BorrowedRef { lifetime, .. }) => Some(lifetime.clone()),
            _ => None,
        };
        scope.elided = if receiver_lifetime.is_some() {
            Elided::Receiver
        } else {
            Elided::Keep
        };
        let output = function
            .sig
            .output
            .as_ref()
            .map(|output| format!("->{}", scope.print_type(output)));
        if !scope.parameters.iter().any(|name| name == "'s") {
            scope.elided = Elided::Keep;
        }
        let (mut inputs, mut arguments) = (Vec::new(), Vec::new());
        for (name, (_, input)) in ('a'..='z').zip(&function.sig.inputs) {
            inputs.push(format!("{name}:{}", scope.print_type(input)));
            arguments.push(name.to_string());
            scope.elided = Elided::Keep;
        }
        let (qualifier, wait) = match &function.header {
            header if header.is_const => ("const ", ""),
            header if header.is_async => ("async ", ".await"),
            _ => ("", ""),
        };
        let line = format!(
            "{qualifier}fn {FRESH_NAME}{}({}){}{}{{{path}{}({}){wait}}}",
            enclose("<", &scope.parameters, ">"),
            inputs.join(","),
            output.unwrap_or_default(),
            scope.print_where(),
            enclose("::<", &explicit, ">"),
            arguments.join(","),
        );
        self.push(&scope, line);
    }

    fn add_bound(&mut self, scope: &Scope, type_: &str, bound: &str) {
        let head = format!("implements!({}{type_}: ", scope.print_context());
        if scope.has_gap {
            self.push(scope, format!("{head}{bound});"));
        } else if !bound.is_empty() {
            self.import_foreign(scope);
            self.checks.push(Check {
                subject: self.subject.clone(),
                head,
                part: bound.into(),
                separator: "+",
                tail: ");",
            });
        }
    }

    fn push(&mut self, scope: &Scope, line: String) {
        if scope.has_gap {
            return self.push_line(format!("// not checked, as `_` has no public path: {line}"));
        }
        self.import_foreign(scope);
        self.push_line(line);
    }

    fn push_line(&mut self, head: String) {
        self.checks.push(Check {
            subject: self.subject.clone(),
            head,
            part: String::new(),
            separator: "",
            tail: "",
        });
    }

    fn import_foreign(&mut self, scope: &Scope) {
        scope
            .imports
            .iter()
            .for_each(|(path, short)| self.import("use", path, short));
    }

    fn import(&mut self, keyword: &str, path: &str, short: &str) {
        let (module, name) = path.rsplit_once("::").expect("an item lies in a crate");
        let part = if name == short {
            name.into()
        } else {
            format!("{name} as {short}")
        };
        let head = format!("{keyword} {module}::{{");
        self.checks.push(Check {
            subject: String::new(),
            head,
            part,
            separator: ",",
            tail: "};",
        });
    }
}

fn find_generics(item: &Item) -> Option<&Generics> {
    match &item.inner {
        ItemEnum::Struct(definition) => Some(&definition.generics),
        ItemEnum::Enum(definition) => Some(&definition.generics),
        ItemEnum::Trait(definition) => Some(&definition.generics),
        ItemEnum::TypeAlias(definition) => Some(&definition.generics),
        _ => None,
    }
}

fn name_of(item: &Item) -> &str {
    item.name.as_deref().expect("a member has a name")
}

fn is_non_exhaustive(item: &Item) -> bool {
    item.attrs.contains(&Attribute::NonExhaustive)
}
