using Coordination.Server.Runtime.Backup;

namespace Coordination.Cli.Backups;

/// <summary>Runs the server's synchronous storage code, such as loading a snapshot, on behalf of an asynchronous command.</summary>
internal static class Blocking
{
    /// <summary>Runs work on its own thread while progress is shown, and maps the server code's errors to exit codes.</summary>
    /// <remarks>Cancellation ends the wait but does not stop the work, so pass a token only for read-only work.</remarks>
    public static async Task<T> RunAsync<T>(Invocation call, string activity, Func<T> work, CancellationToken cancellationToken)
    {
        using ProgressLine progress = call.Output.Progress(activity);
        try
        {
            return await Task.Factory.StartNew(work, cancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .WaitAsync(cancellationToken);
        }
        catch (BackupException e)
        {
            int code = e.Failure == BackupFailure.InvalidSnapshot ? ExitCodes.DataRefused : ExitCodes.Usage;
            throw new CliException(code, $"{e.Message} Nothing was changed.", e);
        }
    }
}
