using System.CommandLine;
using Coordination.Cli.Applications;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Znodes;

internal sealed class ExportCommand : CliCommand
{
    private readonly Argument<string?> _path = ZnodeOptions.OptionalPath();
    private readonly Option<string> _file =
        new("--output", "-o") { Description = "The file to write. The default is standard output.", HelpName = "file" };
    private readonly Option<bool> _overwrite = ZnodeOptions.Flag("--overwrite", "Replace the file if it exists.");

    public ExportCommand()
        : base("export", "Write a subtree's values and ACLs as JSON.", "coordination export /app --output app.json") =>
        AddAll(_path, _file, _overwrite);

    public override string Remarks => """
        The export leaves out ephemeral znodes and /zookeeper. It is not a snapshot of one moment; for that, use 'coordination backup'.
        """;

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodePath root = call.ResolvePath(call.Get(_path) ?? ".");
        string? file = call.Get(_file) is { } name and not "-" ? call.ResolveFile(name) : null;
        if (Directory.Exists(file))
            throw CliException.Usage($"{file} is a directory. Name the file to write.");

        // The export renames a temporary file over the target, which would destroy a device file.
        if (Path.GetDirectoryName(file) is "/dev" or "/dev/fd")
            throw CliException.Usage($"{file} is not a regular file. Leave out --output to write to standard output.");
        if (File.Exists(file) && !call.Get(_overwrite))
            throw new CliException(ExitCodes.Conflict, $"The file {file} already exists. To replace it, pass --overwrite.");

        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        ConnectionContext settings = await call.Connection.GetSettingsAsync(cancellationToken);
        var options = new WalkOptions { ReadData = true, ReadAcl = true, Skip = settings.IsSystemPath(root) ? null : settings.IsSystemPath };
        List<WalkedZnode> all = await SubtreeWalker.ReadAllAsync(client, root, options with { AllowKeptAcls = true }, call.Output, cancellationToken);
        if (all.RemoveAll(static znode => !znode.IsReadable) > 0)
            call.Output.Note("Left out the ACLs of removed configuration keys that you may not read.");
        int ephemeral = all.RemoveAll(static znode => znode.IsEphemeral);
        if (ephemeral > 0)
            call.Output.Note($"Left out {Formats.Count(ephemeral, "ephemeral znode")}.");
        if (all.Find(static znode => znode.Acl.Any(AclText.IsMasked)) is { } masked)
            call.Output.Warning($"Without the ADMIN permission, the ACL of {masked.Path} lacks its hashes. To import it, pass --no-acl.");

        CopyExposure exposure = await CopyExposure.CreateAsync(call, cancellationToken);
        EffectiveAcl governing = await exposure.FindAsync(root, cancellationToken);
        bool isProtected = !governing.IsPublic || all.Exists(static znode => !znode.Acl.SequenceEqual(Acl.Open));
        bool inherits = isProtected && await exposure.IsEnforcedAsync(cancellationToken);
        IEnumerable<string> lines = ExportFile.Format(root, all, inherits ? governing : null);
        if (file is null)
        {
            call.Output.Lines(lines);
            return ExitCodes.Success;
        }

        PrivateFile.Write(file, lines.Select(static line => line + "\n"));
        call.Output.Result(new { Root = root, File = file, Znodes = all.Count }, $"Exported {Formats.Count(all.Count, "znode")} to {file}.");
        return ExitCodes.Success;
    }
}
