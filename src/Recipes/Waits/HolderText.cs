using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>What a log event says about a holder.</summary>
internal sealed record HolderText(string Identity, string Application, string Work, TimeSpan SinceQueued, string TraceId)
{
    public static HolderText Of(Znode znode, TimeProvider time)
    {
        LockContender holder = LockContender.Describe(znode);
        long seconds = Math.Max(0, (long)(time.GetUtcNow() - holder.Since).TotalSeconds);
        return new(
            Printable(holder.Identity), Printable(holder.Application), Printable(holder.Work?.ToString()), TimeSpan.FromSeconds(seconds),
            Printable(holder.TraceId));
    }

    private static string Printable(string? text) => string.IsNullOrEmpty(text) ? "unknown" : PrintableText.Of(text);
}
