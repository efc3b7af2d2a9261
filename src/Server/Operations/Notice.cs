namespace Coordination.Server.Operations;

internal enum NoticeKind
{
    QuotaExceeded,

    SequenceNearlyExhausted,

    /// <summary>A parent's sequence counter is exhausted, so sequential creates are rejected.</summary>
    SequenceExhausted,
}

/// <summary>A warning for the operator, raised during validation. It is returned as data because validation code has no logger.</summary>
internal readonly record struct Notice(NoticeKind Kind, string Text);
