package layout

import (
	"go/ast"
	"go/token"
	"testing"
)

// A reader must not need the precedence of && and || to understand a decision.
func TestConditionsDoNotMixAndWithOr(t *testing.T) {
	for _, f := range checkout(t).files {
		if ast.IsGenerated(f) {
			continue
		}
		for n := range ast.Preorder(f) {
			or, ok := n.(*ast.BinaryExpr)
			if !ok || or.Op != token.LOR {
				continue
			}
			if isAnd(or.X) || isAnd(or.Y) {
				t.Errorf("%v: && inside ||: name the parts, return early, or add parentheses", positions.Position(or.OpPos))
			}
		}
	}
}

func isAnd(e ast.Expr) bool {
	b, ok := e.(*ast.BinaryExpr)
	return ok && b.Op == token.LAND
}
