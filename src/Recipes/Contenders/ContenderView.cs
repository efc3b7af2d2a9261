using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// A contender as reported by <c>InspectAsync</c> and <c>GetParticipantsAsync</c>. <c>Text</c> is its data, decoded as UTF-8.
/// </summary>
internal sealed record ContenderView(ZnodePath Path, string Text, ZnodeStat Stat, LockMode Mode, bool Holds);
