using System.CommandLine;
using System.IO.Compression;
using System.Net;
using System.Text.Json;
using Coordination.Server.Storage;

namespace Coordination.Cli.Backups;

/// <summary>Downloads a snapshot from a serving member to a temporary file, verifies it, and then renames it.</summary>
internal sealed class BackupCommand : CliCommand
{
    private const int MaxErrorBytes = 64 << 10;

    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(30);

    private readonly Argument<string> _file = new("file") { Description = "The file to write. A name that ends with .gz is compressed." };
    private readonly Option<bool> _overwrite = new("--overwrite")
    {
        Description = "Replace the file if it exists. Unless it is an earlier backup of the same ensemble, it is kept under another name.",
    };

    private readonly Option<TimeSpan?> _timeout = Formats.DurationOption("--timeout", "How long one server may take. The default is 30m.");

    public BackupCommand()
        : base("backup", "Save a verified snapshot of a serving ensemble.", "coordination backup monday.snapshot --admin zk1:8080 --user super")
    {
        Add(_file);
        Add(_overwrite);
        Add(_timeout);
    }

    public override string Remarks =>
        "The backup holds the whole tree at one zxid, including its secrets. It comes from the first AdminServer that can provide one, and "
        + "needs a certificate from 'cert issue --backup', or an identity that coordination.adminUsers admits.";

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        string path = call.ResolveFile(call.Get(_file));
        CheckTarget(call, path);
        IReadOnlyList<Uri> servers = await call.Connection.RequireAdminUrlsAsync(cancellationToken);
        using HttpClient http = await call.Connection.CreateAdminClientAsync(cancellationToken);

        // Keep a .gz extension on the temporary file, because the extension determines the compression format.
        string temporary = $"{path}.{Guid.NewGuid():N}.tmp{(Path.GetExtension(path) == ".gz" ? ".gz" : "")}";
        try
        {
            Uri server = await DownloadFromAnyAsync(call, http, servers, temporary, cancellationToken);
            call.Connection.RecordServing(server);
            using (IDiskFile written = PhysicalDisk.Instance.Open(temporary, DiskOpenMode.ReadWrite))
                written.Sync();
            BackupSummary backup = await Blocking.RunAsync(call, "Verifying", () => BackupSummary.Read(temporary), cancellationToken);
            string? kept = call.Get(_overwrite) ? await KeepPreviousAsync(call, path, backup, cancellationToken) : null;
            File.Move(temporary, path, call.Get(_overwrite));
            PhysicalDisk.Instance.SyncDirectory(Path.GetDirectoryName(path)!);

            (string zxid, int znodes, long bytes) = (backup.Zxid.ToString(), backup.Znodes, new FileInfo(path).Length);
            call.Output.Result(
                new { File = path, Zxid = zxid, Znodes = znodes, Bytes = bytes, Server = server.Authority, Kept = kept },
                $"Saved and verified {Formats.Count(znodes, "znode")} at zxid {zxid} from {server.Authority} in {path} ({Formats.Bytes(bytes)}).");
            return ExitCodes.Success;
        }
        finally
        {
            File.Delete(temporary);
        }
    }

    /// <summary>
    /// Moves the existing file aside unless the new backup supersedes it. Otherwise, after a total data loss, a scheduled backup would
    /// overwrite the last good one with an empty tree.
    /// </summary>
    /// <returns>The existing file's new path, or null if it may be overwritten.</returns>
    private static async Task<string?> KeepPreviousAsync(Invocation call, string path, BackupSummary backup, CancellationToken cancellationToken)
    {
        if (new FileInfo(path) is not { Exists: true, Length: > 0 })
            return null;

        string? reason = await Blocking.RunAsync(call, "Checking the existing file", () => backup.ReasonToKeep(path), cancellationToken);
        if (reason is null)
            return null;

        // Add a prefix instead of a suffix, because the file extension determines the compression format.
        string kept = Enumerable.Range(1, int.MaxValue)
            .Select(number => Path.Combine(Path.GetDirectoryName(path)!, Invariant($"kept-{number}-{Path.GetFileName(path)}")))
            .First(static candidate => !Path.Exists(candidate));
        File.Move(path, kept);
        call.Output.Warning(
            $"The previous {path} {reason}, so it was kept as {kept}. If data was lost, restore from that file. Otherwise, delete it.");
        return kept;
    }

    private void CheckTarget(Invocation call, string path)
    {
        if (call.Get(_file) == "-" || Directory.Exists(path))
            throw CliException.Usage("Name a file for the backup, such as monday.snapshot. It is verified on disk, so it cannot go to a pipe.");
        if (!PathAccess.DirectoryExists(Path.GetDirectoryName(path)!))
            throw CliException.Usage($"The directory {Path.GetDirectoryName(path)} does not exist.");
        if (Path.GetExtension(path) == ".snappy")
            throw CliException.Usage("A backup cannot be written with Snappy. Use a name that ends with .gz to compress it.");
        if (File.Exists(path) && !call.Get(_overwrite))
            throw new CliException(ExitCodes.Conflict, $"{path} already exists. Choose another name, or pass --overwrite.");
    }

    private async Task<Uri> DownloadFromAnyAsync(
        Invocation call, HttpClient http, IReadOnlyList<Uri> servers, string path, CancellationToken cancellationToken)
    {
        List<CliException> failures = [];
        foreach (Uri server in servers)
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            timeout.CancelAfter(TimeSpan.FromMilliseconds(Math.Min((call.Get(_timeout) ?? DefaultTimeout).TotalMilliseconds, int.MaxValue)));
            try
            {
                await DownloadAsync(call, http, server, path, timeout.Token);
                return server;
            }
            catch (CliException e) when (e.Code != ExitCodes.AccessDenied)
            {
                failures.Add(e);
            }
            catch (HttpRequestException e)
            {
                failures.Add(new(ExitCodes.CannotConnect, $"{server.Authority}: {e.GetBaseException().Message.TrimEnd('.')}."));
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                failures.Add(new(timeout.IsCancellationRequested ? ExitCodes.Timeout : ExitCodes.CannotConnect, $"{server.Authority}: timed out."));
            }

            File.Delete(path);
        }

        throw new CliException(failures.Max(static e => e.Code), $"No backup was written. {string.Join(' ', failures.Select(static e => e.Message))}");
    }

    private static async Task DownloadAsync(Invocation call, HttpClient http, Uri server, string path, CancellationToken cancellationToken)
    {
        await using FileStream file = PrivateFile.Create(path);
        using ProgressLine progress = call.Output.Progress($"Waiting for a snapshot from {server.Authority}", inBytes: true);
        using HttpResponseMessage response =
            await http.GetAsync(new Uri(server, "commands/snapshot"), HttpCompletionOption.ResponseHeadersRead, cancellationToken);
        if (!response.IsSuccessStatusCode || !response.Headers.Contains("last_zxid"))
            throw await ReadErrorAsync(server, response, cancellationToken);

        (progress.Activity, progress.Total) = ("Downloading", response.Content.Headers.ContentLength);
        await using Stream body = await response.Content.ReadAsStreamAsync(cancellationToken);
        await using (GZipStream? gzip = Path.GetExtension(path) == ".gz" ? new(file, CompressionLevel.Fastest, leaveOpen: true) : null)
        {
            byte[] buffer = new byte[256 << 10];
            for (int count; (count = await ReadAsync(body, buffer, cancellationToken)) > 0; progress.Advance(count))
                await (gzip ?? (Stream)file).WriteAsync(buffer.AsMemory(0, count), cancellationToken);
        }

        await file.FlushAsync(cancellationToken);
    }

    /// <summary>Reads the response. A broken connection throws HttpRequestException, so that it is not mistaken for a disk error.</summary>
    private static async Task<int> ReadAsync(Stream body, byte[] buffer, CancellationToken cancellationToken)
    {
        try
        {
            return await body.ReadAsync(buffer, cancellationToken);
        }
        catch (IOException e)
        {
            throw new HttpRequestException("The download was interrupted.", e);
        }
    }

    private static async Task<CliException> ReadErrorAsync(Uri server, HttpResponseMessage response, CancellationToken cancellationToken)
    {
        string? error = null;
        try
        {
            await response.Content.LoadIntoBufferAsync(MaxErrorBytes, cancellationToken);
            using JsonDocument reply = JsonDocument.Parse(await response.Content.ReadAsByteArrayAsync(cancellationToken));
            if (reply.RootElement.ValueKind == JsonValueKind.Object && reply.RootElement.TryGetProperty("error", out JsonElement text))
                error = text.ToString();
        }
        catch (JsonException)
        {
            // The response has no readable message, so report only the status code.
        }

        string reason =
            $"{server.Authority}: {(string.IsNullOrEmpty(error) ? Invariant($"HTTP status {(int)response.StatusCode}") : error.TrimEnd('.'))}.";
        return response.StatusCode switch
        {
            HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden =>
                new(ExitCodes.AccessDenied, $"{reason} A backup needs the superuser, an identity in coordination.adminUsers, or 'cert issue --backup'."),
            HttpStatusCode.OK or HttpStatusCode.NotFound =>
                new(ExitCodes.Rejected, $"{reason} A backup needs the AdminServer of Coordination, or of Apache ZooKeeper 3.9 or later."),
            _ => new(ExitCodes.Rejected, reason),
        };
    }
}
