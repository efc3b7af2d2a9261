using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Explains why the first load of a configuration source failed.</summary>
internal static class ConfigurationFailure
{
    /// <summary>Explains a load that timed out.</summary>
    /// <param name="last">The error of the last attempt, or null.</param>
    public static string Timeout(CoordinationConfigurationSource source, ICoordinationClient? client, TimeSpan timeout, bool hasConnected, Exception? last)
    {
        string what = $"{TimeoutText.After(timeout)} {(hasConnected ? "reading from" : "connecting to")} '{source.ConnectionString}'.";
        if (!hasConnected && client?.ConnectionProblem is { Length: > 0 } problem)
            what += $" {problem}";
        if (PoolStarvation.Describe(source.Dependencies.Time) is { } starvation)
            what += $" {starvation}";
        else if (hasConnected && last is not (null or TimeoutException))
            what += $" The last attempt failed: {Cause(source, last)}";
        else if (hasConnected)
            what += " The server was too slow, the connection was lost or the znodes kept changing. Increase ConnectTimeout.";
        return hasConnected ? what : $"{what} Check the connection string, the SASL and TLS settings, and that a server is running.";
    }

    /// <summary>Returns one or more sentences that state why the load failed and how to fix it.</summary>
    public static string Cause(CoordinationConfigurationSource source, Exception failure) => failure switch
    {
        ZnodeNotFoundException when source.Layout == ConfigurationLayout.SpringCloud =>
            $"None of these znodes exists: {string.Join(", ", ConfigurationRoots.Of(source))}. "
            + $"Create one, or check {nameof(source.Root)}, {nameof(source.ApplicationName)} and the chroot in the connection string.",
        ZnodeNotFoundException =>
            $"The znode {source.Root} does not exist. Create it, or check {nameof(source.Root)} and the chroot in the connection string.",
        AccessDeniedException denied =>
            $"The client has no permission to read {denied.Path}. Check the znode's ACL and the {nameof(source.Credentials)} or Sasl option.",
        AuthenticationFailedException => $"{failure.Message} Check the {nameof(source.Credentials)} and {nameof(source.Sasl)} options.",
        _ => failure.Message.TrimEnd().TrimEnd('.') + ".",
    };

    /// <summary>Returns advice on the settings that would let the application start although a required source failed to load.</summary>
    public static string HowToStartAnyway(CoordinationConfigurationSource source, StartPolicy policy, Exception failure) =>
        (failure is ZnodeNotFoundException ? HowToCreateRoot(source) : "") + (policy.Tool is { } tool
            ? $"The local settings may name another database, so {tool.Name} does not use them. To name one yourself, run 'database update --connection'."
            : HowToStartTheApplication(source, policy.Fallback?.Path));

    private static string HowToCreateRoot(CoordinationConfigurationSource source) =>
        $"If the path is right, run 'coordination create -p {source.ServerPathOf(ConfigurationRoots.Of(source).First())} "
        + (source.Layout == ConfigurationLayout.JsonDocument ? "\"{}\" " : "")
        + $"--server {source.ConnectionString.Split('/')[0].Replace(" ", "", StringComparison.Ordinal)}'. ";

    private static string HowToStartTheApplication(CoordinationConfigurationSource source, string? file) => file is not null
        ? $"The fallback file '{file}' is missing, empty or unreadable, has a rejected list, or belongs to another root, chroot or environment. "
            + $"It is written after a successful load, once ValidateOnStart has passed. To start without values, set {nameof(source.Optional)}."
        : $"To start without values, set {nameof(source.Optional)}. To keep the last loaded values for later starts, "
            + $"set {(source.Hosted is not null ? "Coordination:FallbackDirectory" : nameof(source.FallbackFile))}.";
}
