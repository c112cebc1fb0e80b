//! Tells the code that only a planted bug of an example reaches. Its mutants could never be killed.

use syn::{BinOp, Expr, Lit, Pat, UnOp};

/// Returns the value of a condition while no bug is planted, if that alone decides it.
pub fn constant(condition: &Expr) -> Option<bool> {
    match condition {
        Expr::Paren(inner) => constant(&inner.expr),
        Expr::Unary(unary) if matches!(unary.op, UnOp::Not(_)) => constant(&unary.expr).map(|value| !value),
        Expr::MethodCall(call) => (call.method == "is" && call.args.iter().all(names_bug)).then_some(false),
        Expr::Binary(binary) => {
            let sides = [constant(&binary.left), constant(&binary.right)];
            match binary.op {
                BinOp::Eq(_) => names_bug(&binary.right).then_some(false),
                BinOp::Ne(_) => names_bug(&binary.right).then_some(true),
                BinOp::And(_) => sides.contains(&Some(false)).then_some(false),
                BinOp::Or(_) => sides.contains(&Some(true)).then_some(true),
                _ => None,
            }
        }
        _ => None,
    }
}

/// Returns whether only a planted bug takes the arm with this pattern, in a `match` of `scrutinee`.
pub fn is_planted_arm(scrutinee: &Expr, pattern: &Pat) -> bool {
    match pattern {
        Pat::Lit(literal) => matches!(&literal.lit, Lit::Bool(arm) if constant(scrutinee) == Some(!arm.value)),
        Pat::TupleStruct(some) => some.elems.iter().any(|inner| is_planted_arm(scrutinee, inner)),
        Pat::Path(path) => is_bug(&path.path),
        _ => false,
    }
}

/// Returns whether an expression is `Mutant::Name` or `Some(Mutant::Name)`.
fn names_bug(expression: &Expr) -> bool {
    match expression {
        Expr::Path(path) => is_bug(&path.path),
        Expr::Call(some) => some.args.first().is_some_and(names_bug),
        _ => false,
    }
}

fn is_bug(path: &syn::Path) -> bool {
    path.segments.len() == 2 && path.segments[0].ident == "Mutant"
}

#[cfg(test)]
mod tests {
    use crate::places;

    fn sites(body: &str) -> Vec<String> {
        let source = format!("fn f() -> &T {{ {body} }}");
        let places = places::of(&source).unwrap().into_iter();
        places.map(|place| source[place.piece].to_owned()).collect()
    }

    #[test]
    fn only_the_right_side_of_a_planted_bug_is_mutated() {
        assert_eq!(sites("a < b && !self.is(Mutant::X)"), ["a < b"]);
        assert_eq!(sites("a < b || c > d && self.is(Mutant::X)"), ["a < b"]);
        assert_eq!(
            sites("match self.is(Mutant::X) { true => a + 1, false => a + 2 }"),
            ["a + 2"]
        );
        assert_eq!(sites("match m { Some(Mutant::X) => a + 1, _ => a + 2 }"), ["a + 2"]);
        assert_eq!(sites("if m == Some(Mutant::X) { a = b + 1; } c + 2"), ["c + 2"]);
    }
}
