using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>The log events that name a type of this recipe. <see cref="RecipeLog"/> has the others.</summary>
internal static partial class LeadershipLog
{
    [LoggerMessage(3101, LogLevel.Information, "No longer the leader of {Path} as {ParticipantId} (state: {State}).")]
    public static partial void TermEnded(this ILogger logger, ZnodePath path, string participantId, LeadershipState state);
}
