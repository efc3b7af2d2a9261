using Microsoft.CodeAnalysis;

namespace Coordination.Architecture.Tests;

/// <summary>
/// Each case has the source of a released API, its changed source, and the breaking change that the comparer must report.
/// </summary>
public sealed class ApiComparerTests
{
    private static readonly (string Before, string After, string Finding)[] Breaking =
    [
        ("class A;", "class B;", "A: removed"),
        ("class A;", "class B; internal class A;", "A: removed"),
        ("class A { public class N; }", "class A { protected class N; }", "A.N: new restriction 'protected'"),
        ("class A;", "struct A;", "lost 'class'"),
        ("class A<T>;", "class A<T, U>;", "A<T0>: removed"),
        ("class A { public void M() { } }", "class A { public void N() { } }", "A: M(): removed"),
        ("class A { public int F; } public class B { public int F; }", "class A; public class B { public int F; }", "A: F: removed"),
        ("class A { protected void M() { } }", "class A;", "M(): removed"),
        ("class A { public void M() { } }", "class A { protected void M() { } }", "M(): new restriction 'protected'"),
        ("class A { public void M() { } }", "class A { public static void M() { } }", "M(): removed"),
        ("class A { public void M() { } }", "class A { public void M(int x = 0) { } }", "M(): removed"),
        ("interface I { void M(System.Range r); }", "struct Range; public interface I { void M(Range r); }", "M(System.Range): removed"),
        ("class A { public void M(ref int x) { } }", "class A { public void M(in int x) { } }", "M(ref int): removed"),
        ("interface I { void M(int x); }", "interface I { void M(int y); }", "lost '#0 x'"),
        ("interface I { void M(int x, int y); }", "interface I { void M(int y, int x); }", "lost '#0 x'"),
        ("interface I { int this[int x] { get; } }", "interface I { int this[int y] { get; } }", "lost '#0 x'"),
        ("interface I { void M(int x = 1); }", "interface I { void M(int x = 2); }", "lost '#0 = 1'"),
        ("interface I { void M(string x = null); }", "interface I { void M(string x); }", "lost '#0 = default'"),
        ("interface I { void M(params int[] x); }", "interface I { void M(int[] x); }", "lost 'params'"),
        ("static class A { public static void M(this int x) { } }", "static class A { public static void M(int x) { } }", "'extension'"),
        ("interface I { int M(); }", "interface I { long M(); }", "lost 'returns int'"),
        ("delegate int D();", "delegate long D();", "lost 'returns int'"),
        ("interface I { int P { get; } }", "interface I { long P { get; } }", "lost 'property int'"),
        ("interface I { event System.Action E; }", "interface I { event System.EventHandler E; }", "lost 'event System.Action'"),
        ("class A { public int P; }", "class A { public int P { get; set; } }", "lost 'field int'"),
        ("class A { public int F; }", "class A { public readonly int F; }", "lost 'writable'"),
        ("class A { public const int C = 1; }", "class A { public const int C = 2; }", "lost 'value 1'"),
        ("class A { public const string C = \"a | b\"; }", "class A { public const string C = \"a | c\"; }", "lost 'value \"a"),
        ("enum E { A, B }", "enum E { A, X, B }", "B: lost 'value 1'"),
        ("enum E { A }", "enum E : byte { A }", "lost 'enum of int'"),
        ("class A : System.Exception;", "class A;", "lost 'is System.Exception'"),
        ("interface I; public class A : I;", "interface I; public class A;", "A: lost 'is I'"),
        ("interface I { int P { get; set; } }", "interface I { int P { get; } }", "lost 'set'"),
        ("class A { public int P { get; set; } }", "class A { public int P { private get; set; } }", "lost 'get'"),
        ("class A { public int P { get; set; } }", "class A { public int P { get; protected set; } }", "lost 'public set'"),
        ("class A { public int P { get; set; } }", "class A { public int P { get; init; } }", "lost 'set'"),
        ("class A;", "class A { public A(int x) { } }", ".ctor(): removed"),
        ("record R(int X);", "record R(int X, int Y = 0);", ".ctor(int): removed"),
        ("record R(int X);", "record R { public R(int X) { } public int X { get; init; } }", "Deconstruct(out int): removed"),
        ("record R;", "class R;", "<Clone>$(): removed"),
        ("record struct R;", "struct R;", "op_Equality(R, R): removed"),
        ("class A { public static implicit operator int(A a) => 0; }", "class A;", "op_Implicit(A) to int: removed"),
        ("class A;", "sealed class A;", "lost 'inheritable'"),
        ("class A { public A() { } }", "abstract class A { public A() { } }", "lost 'instantiable'"),
        ("class A { internal A() { } }", "static class A;", "new restriction 'static'"),
        ("struct S;", "ref struct S;", "new restriction 'ref struct'"),
        ("readonly struct S;", "struct S;", "lost 'readonly'"),
        ("class A { public virtual void M() { } }", "class A { public void M() { } }", "lost 'overridable'"),
        ("class A;", "class A { public required int P { get; set; } }", "new restriction 'required P'"),
        ("class A { public int F; }", "class A { public required int F; }", "new restriction 'required F'"),
        ("class A;", "class B { public required int F; } public class A : B;", "A: new restriction 'required F'"),
        ("class A<T>;", "class A<T> where T : class;", "new restriction 'where T0 : class'"),
        ("class A { public void M<T>() { } }", "class A { public void M<T>() where T : new() { } }", "restriction 'where M0 : new()'"),
        ("interface I<T>;", "interface I<T> where T : System.IDisposable;", "new restriction 'where T0 : System.IDisposable'"),
        ("interface I { void M<T>() where T : class; }", "interface I { void M<T>(); }", "lost 'where M0 : class'"),
        ("interface I<out T>;", "interface I<T>;", "lost 'T0 variance Out'"),
        ("class A { public int F; }", "class A { [System.Obsolete(\"\", true)] public int F; }", "new restriction 'ObsoleteAttribute'"),
        ("interface I;", "interface I { void M(); }", "I.M()'"),
        ("interface I;", "interface I { internal void M(); }", "I.M()'"),
        ("interface I;", "interface I { static abstract void M(); }", "I.static M()'"),
        ("interface I { int P { get; } }", "interface I { int P { get; set; } }", "I.set_P(int)'"),
        ("interface I { void M() { } }", "interface I { void M(); }", "I.M()'"),
        ("interface I;", "interface I : System.IDisposable;", "must implement System.IDisposable.Dispose()"),
        ("interface J { void M() { } } public interface I : J;",
            "interface J { void M() { } } public interface I : J { abstract void J.M(); }", "I: new restriction 'must implement"),
        ("abstract class A;", "abstract class A { protected abstract void M(); }", "must implement M()"),
        ("abstract class A { public virtual void M() { } }", "abstract class A { public abstract void M(); }", "must implement M()"),
        ("abstract class A;", "abstract class B { public abstract void M(); } public abstract class A : B;", "must implement M()"),
    ];

    private static readonly (string Before, string After)[] Compatible =
    [
        ("record R(int X);", "record R(int X) { public int Y { get; init; } }"),
        ("class A;", "class A; public interface I { void M(); } public class B { public required int F; }"),
        ("class A { public void M() { } }", "class A { public void M() { } public void M<T>(T x) where T : class { } }"),
        ("class A { public int P { get; } }", "class A { public int P { get; set; } }"),
        ("class A { public void M(int x) { } }", "class A { public void M(int x = 1) { } }"),
        ("class A { protected void M() { } }", "class A { public void M() { } }"),
        ("class A { internal void M() { } }", "class A;"),
        ("class A { public int F; }", "class A { [System.Obsolete] public int F; }"),
        ("class A;", "class A : System.IDisposable { public void Dispose() { } }"),
        ("class A { public void M() { } }", "class B { public void M() { } } public class A : B;"),
        ("class A { public override string ToString() => null; }", "class A;"),
        ("sealed class A;", "class A;"),
        ("class A { internal A() { } }", "sealed class A { internal A() { } }"),
        ("sealed class A<T> where T : class;", "sealed class A<U>;"),
        ("enum E { A }", "enum E { A, B }"),
        ("interface I;", "interface I { void M() { } int P => 0; static void S() { } }"),
        ("interface I { void M(); }", "interface I { void M() { } }"),
        ("interface I;", "interface J { void M() { } } public interface I : J;"),
        ("interface I;", "interface I : System.IDisposable { void System.IDisposable.Dispose() { } }"),
        ("abstract class A;", "abstract class A { public virtual void M() { } }"),
        ("abstract class A { internal A() { } }", "abstract class A { public abstract void M(); }"),
        ("abstract class A;",
            "abstract class B { public abstract void M(); } public abstract class A : B { public override void M() { } }"),
    ];

    [Fact]
    public void Every_kind_of_breaking_change_is_reported()
    {
        ILookup<int, string> breaks = Compare([.. Breaking.Select(static change => (change.Before, change.After))]);
        Rule.HasNoViolations(
            from change in Breaking.Index()
            where !breaks[change.Index].Any(found => found.Contains(change.Item.Finding, StringComparison.Ordinal))
            select $"{change.Item}: found [{string.Join("; ", breaks[change.Index])}]");
    }

    [Fact]
    public void Compatible_changes_are_not_reported() =>
        Rule.HasNoViolations(Compare(Compatible).Select(static found => $"{Compatible[found.Key]}: {string.Join("; ", found)}"));

    /// <summary>
    /// Returns the reported problems by case index. Each case has its own namespace, so two compilations cover all cases.
    /// </summary>
    private static ILookup<int, string> Compare((string Before, string After)[] changes)
    {
        IAssemblySymbol before = Compile(changes.Select(static change => change.Before));
        IAssemblySymbol after = Compile(changes.Select(static change => change.After));
        return ApiComparer.Breaks(ApiListing.Of(before), after, upgradeSteps: new("")).ToLookup(
            static found => int.Parse(found[1..4]), static found => found.Replace(found[..5], "", StringComparison.Ordinal));

        static IAssemblySymbol Compile(IEnumerable<string> sources) =>
            Snippet.Load(string.Join('\n', sources.Select(static (source, index) => $"namespace N{index:000} {{ public {source} }}")));
    }
}
