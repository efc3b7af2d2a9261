using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Coordination.Architecture.Tests;

/// <summary>
/// The server folders that docs/internals/architecture.md marks as pure must be deterministic: no tasks, threads, locks, clocks,
/// randomness, files, sockets or loggers, and no dependence on hash table order. Their code takes the time as an argument and returns
/// effects as values.
/// </summary>
[Trait("Category", "Gate")]
public sealed class PureFolderTests
{
    private static readonly string[] BannedNamespaces =
    [
        "System.Threading", "System.IO", "System.Net", "System.Diagnostics", "System.Timers", "Microsoft.Extensions", "Microsoft.AspNetCore",
    ];

    private static readonly HashSet<string> AllowedTypes =
    [
        "System.Diagnostics.CodeAnalysis",
        "System.Diagnostics.Debug",
        "System.Diagnostics.DebuggerDisplayAttribute",
        "System.Diagnostics.UnreachableException",
        "System.Net.EndPoint",
        "System.Net.IPAddress",
        "System.Net.IPEndPoint",
        "System.Net.Sockets.AddressFamily",
        "System.IO.Hashing.Crc32",
        "System.IO.InvalidDataException",
    ];

    private static readonly HashSet<string> BannedTypes =
    [
        "System.DateTime", "System.DateTimeOffset", "System.TimeProvider", "System.Random", "System.Console",
        "System.Security.Cryptography.RandomNumberGenerator",
    ];

    private static readonly HashSet<string> BannedMembers =
    [
        "System.Guid.NewGuid", "System.Guid.CreateVersion7", "System.Environment.TickCount", "System.Environment.TickCount64",
        "System.HashCode.Combine",
    ];

    public static TheoryData<string> Folders =>
    [
        .. Repository.Table("docs/internals/architecture.md", "folder of Server").Where(row => row[2] == "yes").Select(row => row[0]),
    ];

    [Theory]
    [MemberData(nameof(Folders))]
    public void Deterministic_server_code_uses_no_IO_threading_clock_or_random_API(string folder)
    {
        var violations =
            from file in ServerCompilation.Folder(folder)
            from name in file.Root.DescendantNodes().OfType<SimpleNameSyntax>()
            let banned = Banned(file.Model.GetSymbolInfo(name).Symbol)
            where banned is not null
            select $"{ServerCompilation.At(name)}: {banned}";
        Rule.HasNoViolations(violations);
    }

    [Theory]
    [MemberData(nameof(Folders))]
    public void Deterministic_server_code_does_not_use_the_keywords_async_lock_and_volatile(string folder)
    {
        SyntaxKind[] keywords = [SyntaxKind.AsyncKeyword, SyntaxKind.AwaitKeyword, SyntaxKind.LockKeyword, SyntaxKind.VolatileKeyword];
        var violations =
            from file in ServerCompilation.Folder(folder)
            from token in file.Root.DescendantTokens()
            where keywords.Contains(token.Kind())
            select $"{ServerCompilation.At(token.Parent!)}: {token}";
        Rule.HasNoViolations(violations);
    }

    /// <summary>A loop over a hash table needs a comment that contains "order" and explains why the order does not matter.</summary>
    [Theory]
    [MemberData(nameof(Folders))]
    public void Each_loop_over_a_hash_table_in_deterministic_code_has_a_comment_about_iteration_order(string folder)
    {
        var violations =
            from file in ServerCompilation.Folder(folder)
            from loop in file.Root.DescendantNodes().OfType<CommonForEachStatementSyntax>()
            where IsHashTable(file.Model.GetTypeInfo(loop.Expression).Type)
            where !loop.GetLeadingTrivia().ToFullString().Contains("order", StringComparison.OrdinalIgnoreCase)
            select $"{ServerCompilation.At(loop)}: {loop.Expression}";
        Rule.HasNoViolations(violations);
    }

    [Fact]
    public void The_purity_checks_recognize_banned_symbols_and_hash_tables()
    {
        Assert.NotNull(Banned(Symbol("System.Threading.Tasks.Task")));
        Assert.NotNull(Banned(Symbol("System.IO.File")));
        Assert.NotNull(Banned(Symbol("System.DateTime")));
        Assert.NotNull(Banned(Symbol("System.Guid").GetMembers("NewGuid").Single()));
        Assert.Null(Banned(Symbol("System.Collections.Generic.List`1")));
        Assert.True(IsHashTable(Symbol("System.Collections.Generic.Dictionary`2")));
    }

    private static string? Banned(ISymbol? symbol)
    {
        if (symbol is null or INamespaceSymbol)
            return null;

        INamedTypeSymbol? type = symbol as INamedTypeSymbol ?? symbol.ContainingType;
        string typeName = type is null ? "" : type.OriginalDefinition.ToDisplayString(SymbolDisplayFormat.CSharpErrorMessageFormat).Split('<')[0];
        string space = type?.ContainingNamespace?.ToDisplayString() ?? "";
        if (BannedTypes.Contains(typeName) || BannedMembers.Contains($"{typeName}.{symbol.Name}"))
            return $"{typeName}.{symbol.Name}";
        if (AllowedTypes.Contains(typeName) || AllowedTypes.Contains(space))
            return null;

        return BannedNamespaces.Any(banned => space == banned || space.StartsWith(banned + ".", StringComparison.Ordinal)) ? typeName : null;
    }

    private static bool IsHashTable(ITypeSymbol? type)
    {
        string name = type?.OriginalDefinition.ToDisplayString() ?? "";
        return name.StartsWith("System.Collections.Generic.Dictionary<", StringComparison.Ordinal)
            || name.StartsWith("System.Collections.Generic.HashSet<", StringComparison.Ordinal);
    }

    private static INamedTypeSymbol Symbol(string name) =>
        CSharpCompilation.Create("probe", references: ServerCompilation.PlatformReferences()).GetTypeByMetadataName(name)!;
}
