using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Settings;

/// <summary>Looks at the other side of the chroot before a change: at the applications from outside, and at the history from inside.</summary>
internal static class WriteScope
{
    /// <summary>Catches a forgotten <c>--app</c>. A root that exists or that the user named may serve an unregistered application.</summary>
    public static async Task CheckApplicationAsync(Invocation call, SettingStore store, bool isRootGiven, CancellationToken cancellationToken)
    {
        ZnodePath root = store.Writer.Root;
        IReadOnlyList<RegisteredApplication> applications;
        bool hasInstances;
        try
        {
            applications = await ApplicationRegistry.ListAsync(store.Client, cancellationToken);
            if (applications.Count == 0 || applications.Any(application => root.IsAtOrBelow(application.Root)))
                return;
            hasInstances = (await ConfigurationRollout.BeginAsync(store.Client, store.Source, timeProvider: null, cancellationToken)).InstanceCount > 0;
        }
        catch (Exception e) when (e is AccessDeniedException or InvalidDataException)
        {
            // Clients that predate the registry may not read it, and must keep working.
            return;
        }

        string names = ZnodeOptions.Some([.. applications.Select(static application => application.Name)]);
        string problem = $"No registered application reads {root}. To change one of them ({names}), pass --app NAME.";
        if (!isRootGiven && !hasInstances && await store.Client.ExistsAsync(root, cancellationToken) is null)
            throw CliException.Usage($"{problem} To write outside them, pass --root {store.Source.Root}. Nothing was changed.");
        if (!isRootGiven || !hasInstances)
            call.Output.Warning(problem);
    }

    /// <summary>Moves in a history that was started outside the chroot, so that the change continues it and does not start a second one.</summary>
    public static async Task FetchHistoryAsync(Invocation call, SettingStore store, CancellationToken cancellationToken)
    {
        ConnectionContext settings = await call.Connection.GetSettingsAsync(cancellationToken);
        try
        {
            if (!settings.HasChroot || (await store.Writer.GetHistoryAsync(cancellationToken)).Count > 0)
                return;
        }
        catch (Exception e) when (e is AccessDeniedException or InvalidDataException)
        {
            // The change itself reports a history or a key that cannot be read.
            return;
        }

        CoordinationClient outside = await call.Connection.ConnectWithoutChrootAsync(cancellationToken);
        ZnodePath root = call.ResolvePath(settings.ToServerPath(store.Writer.Root));
        store.Warn(await ConfigurationWriter.PurgeExposedHistoryAsync(outside, root, cancellationToken));
        await store.Client.SyncAsync(store.Writer.Root, cancellationToken);
    }
}
