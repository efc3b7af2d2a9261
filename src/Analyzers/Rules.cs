using Microsoft.CodeAnalysis;

namespace Coordination.Analyzers;

/// <summary>The diagnostics that the analyzers report. <c>docs/sdk/analyzers.md</c> explains each one.</summary>
internal static class Rules
{
    public static readonly DiagnosticDescriptor ReleaseHolds = Rule(
        "COORD001",
        "Release acquired handles",
        "The handle returned by '{0}' is never released; declare it with 'await using'",
        "A handle that is neither disposed nor passed to other code blocks other clients until the session ends.");

    public static readonly DiagnosticDescriptor DoNotBlock = Rule(
        "COORD002",
        "Do not block on asynchronous calls",
        "This call blocks the thread until '{0}' completes; use 'await' instead",
        "Blocking on a network call can starve the thread pool, which delays all other work, including the reaction to a lost lock.");

    public static readonly DiagnosticDescriptor WatchHolds = Rule(
        "COORD003",
        "Detect the loss of a handle",
        "Work continues if the handle returned by '{0}' is lost; use its CreateLinkedTokenSource or FencingToken, or pass it to GuardedBy",
        "A handle can be lost while its owner awaits another operation. Another process can then do the same work concurrently.",
        DiagnosticSeverity.Info);

    public static readonly DiagnosticDescriptor KeepSubscriptions = Rule(
        "COORD004",
        "Keep and dispose subscriptions",
        "The result of 'Subscribe' is ignored; store and dispose it, or assign it to '_' to subscribe for the client's lifetime",
        "A subscription keeps its observer in memory and its watch on the server until the subscription or the client is disposed.");

    public static readonly DiagnosticDescriptor NoExtraSlash = Rule(
        "COORD005",
        "Write names without an extra slash",
        "The name passed to '{0}' has a leading, trailing or doubled '/', so it differs from the name without it; remove the slash",
        "A name is relative to the provider's base path. Locks refuse a leading '/', and 'orders/7/' is another lock than 'orders/7'.");

    private static DiagnosticDescriptor Rule(
        string id, string title, string message, string description, DiagnosticSeverity severity = DiagnosticSeverity.Warning) =>
        new(id, title, message, "Reliability", severity, isEnabledByDefault: true, description);
}
