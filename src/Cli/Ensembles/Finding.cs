namespace Coordination.Cli.Ensembles;

internal enum Severity
{
    /// <summary>Information only, or a check that could not run.</summary>
    Note,

    /// <summary>The ensemble works, but is at risk.</summary>
    Warning,

    /// <summary>Something is broken, or is about to break.</summary>
    Error,
}

/// <summary>One result of <c>doctor</c>.</summary>
internal sealed record Finding(Severity Severity, string Check, string Message, string Advice)
{
    /// <summary>All affected znodes, for a check whose message names only the first few.</summary>
    public IReadOnlyList<string> Paths { get; init; } = [];
}
