using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Applications;

/// <summary>Explains a path that does not exist. Applications use paths relative to their roots, so the usual cause is a missing <c>--app</c>.</summary>
internal static class MissingPath
{
    /// <summary>Call it after an empty result. If the path does not exist, it says so on standard error.</summary>
    public static async Task ReportAsync(Invocation call, ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            CoordinationClient client = await call.ConnectAsync(cancellationToken);
            if (await ExistsAsync(client, path, cancellationToken) is not false)
                return;

            ConnectionContext settings = await call.Connection.GetSettingsAsync(cancellationToken);
            string missing = $"The znode {call.ResolvePath(settings.ToServerPath(path))} does not exist.";
            IReadOnlyList<RegisteredApplication> applications = await ApplicationsBesideAsync(client, path, cancellationToken);

            // The servers delete an empty container, so a missing path alone is no reason for a warning.
            if (await NameOwnersAsync(client, applications, path, cancellationToken) is { } owners)
                call.Output.Warning($"{missing} {owners}");
            else if (applications.Count > 0)
                call.Output.Note($"{missing} If it is an application's path, pass --app with one of: {NamesOf(applications)}.");
            else
                call.Output.Note(missing);
        }
        catch (Exception e) when (e is CoordinationException or CliException)
        {
            // The command has its result, so this must not change the exit code.
            call.Output.Warning($"Cannot check whether {path} exists. {e.Message}");
        }
    }

    /// <summary>Adds the applications that have the path, if any, to a message that already says that it does not exist.</summary>
    public static async Task<string> AddOwnersAsync(Invocation call, string message, ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            CoordinationClient client = await call.ConnectAsync(cancellationToken);
            IReadOnlyList<RegisteredApplication> applications = await ApplicationsBesideAsync(client, path, cancellationToken);
            return await NameOwnersAsync(client, applications, path, cancellationToken) is { } owners ? $"{message} {owners}" : message;
        }
        catch (Exception e) when (e is CoordinationException or CliException)
        {
            // A failure to give advice must not hide the message.
            return message;
        }
    }

    /// <summary>Returns the applications that the client can see, or none if the path is inside one. A client with a chroot sees none.</summary>
    public static async Task<IReadOnlyList<RegisteredApplication>> ApplicationsBesideAsync(
        ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        IReadOnlyList<RegisteredApplication> applications = (await ApplicationSurvey.ReadAsync(client, cancellationToken)).Applications;
        return applications.Any(application => path.IsAtOrBelow(application.Root)) ? [] : applications;
    }

    public static string NamesOf(IEnumerable<RegisteredApplication> applications) =>
        ZnodeOptions.Some([.. applications.Select(static application => application.Name)]);

    private static async Task<string?> NameOwnersAsync(
        ICoordinationClient client, IReadOnlyList<RegisteredApplication> applications, ZnodePath path, CancellationToken cancellationToken)
    {
        bool?[] found = await Task.WhenAll(applications.Select(one => ExistsAsync(client, Inside(one), cancellationToken)));
        return applications.Where((_, index) => found[index] is true).ToArray() switch
        {
            [] => null,
            [var owner] => $"The application '{owner.Name}' has it at {Inside(owner)}, so pass --app {owner.Name}.",
            var owners => $"Several applications have it, so pass --app with one of: {NamesOf(owners)}.",
        };

        ZnodePath Inside(RegisteredApplication application) => path.IsRoot ? application.Root : new(application.Root.Value + path.Value);
    }

    /// <returns>Null if the client has no permission to find out.</returns>
    public static async Task<bool?> ExistsAsync(ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            return await client.ExistsAsync(path, cancellationToken) is not null;
        }
        catch (AccessDeniedException)
        {
            return null;
        }
    }
}
