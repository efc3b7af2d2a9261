using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>A write that can be resent only if <see cref="ResendCheck"/> proves that its last attempt was not applied.</summary>
internal interface IVersionedWrite
{
    string ServerPath { get; }

    int ExpectedVersion { get; }

    /// <summary>What the client had seen when it last sent the write: the number of history resets, and the latest zxid.</summary>
    (int History, long Zxid) SeenAtSend { get; set; }

    /// <summary>Whether a later write was in flight that no check can rule out.</summary>
    bool MayBeOvertaken { get; set; }

    ResendVerdict Verdict { get; set; }
}

/// <summary>A delete, a set or an ACL change. Without an expected version (-1), it is never resent.</summary>
internal sealed class VersionedWrite<TRequest, TResponse>(OpCode type, TRequest body, ZnodePath path, string serverPath, int version)
    : Call<TRequest, TResponse>(type, version == -1 ? DisconnectRule.OutcomeUnknown : DisconnectRule.Resend, body, path), IVersionedWrite
    where TRequest : IJuteRecord<TRequest>
    where TResponse : IJuteRecord<TResponse>
{
    public string ServerPath { get; } = serverPath;

    public int ExpectedVersion { get; } = version;

    public (int History, long Zxid) SeenAtSend { get; set; }

    public bool MayBeOvertaken { get; set; }

    public ResendVerdict Verdict { get; set; }
}
