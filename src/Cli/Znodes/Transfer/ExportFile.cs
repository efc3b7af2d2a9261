using System.Globalization;
using System.Text;
using System.Text.Json;
using Coordination.Cli.Applications;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Znodes;

/// <summary>A znode in an export. A null ACL stands for the open ACL, which grants all permissions to everyone.</summary>
internal sealed record ExportedZnode(ZnodePath Path, byte[] Data, IReadOnlyList<Acl>? Acl);

/// <summary>The export format: JSON with one znode per line, so that exports are easy to diff and edit.</summary>
internal sealed record ExportFile(ZnodePath Root, IReadOnlyList<ExportedZnode> Znodes)
{
    private const int Version = 1;

    /// <summary>The ACL that governed the root, or null if inherited ACLs protected nothing at the source.</summary>
    public EffectiveAcl? Inherited { get; init; }

    public static IEnumerable<string> Format(ZnodePath root, IReadOnlyList<WalkedZnode> znodes, EffectiveAcl? inherited)
    {
        yield return "{";
        yield return $"  \"version\": {Version},";
        yield return $"  \"root\": {Output.ToJsonLine(root)},";
        if (inherited is not null)
            yield return $"  \"inherited\": {Output.ToJsonLine(new { From = inherited.Owner, inherited.Readers })},";
        yield return "  \"znodes\": [";
        for (int i = 0; i < znodes.Count; i++)
        {
            WalkedZnode znode = znodes[i];
            var json =
                new ZnodeJson(znode.Path.Value) { Acl = znode.Acl.SequenceEqual(Acl.Open) ? null : [.. znode.Acl.Select(AclText.Format)] };
            yield return $"    {Output.ToJsonLine(json.WithValue(znode.Data))}{(i < znodes.Count - 1 ? "," : "")}";
        }

        yield return "  ]";
        yield return "}";
    }

    public static ExportFile Parse(string text, string name, bool withAcl)
    {
        using JsonDocument document = InputFile.ParseJson(text, name);
        JsonElement top = document.RootElement;
        if (top.ValueKind != JsonValueKind.Object || !top.TryGetProperty("znodes", out JsonElement list)
            || list.ValueKind != JsonValueKind.Array)
            throw CliException.Usage(
                $"{name} is not an export: it has no \"znodes\" array. For application settings, use 'coordination config import'.");
        if (top.TryGetProperty("version", out JsonElement version)
            && !(double.TryParse(version.ToString(), CultureInfo.InvariantCulture, out double number) && number == Version))
            throw CliException.Usage($"{name} has a format version that this tool cannot read. Update the tool.");
        if (!ZnodePath.TryParse(top.TryGetProperty("root", out JsonElement given) ? given.ToString() : "/", null, out ZnodePath root))
            throw CliException.Usage($"{name}: \"root\" is not a valid znode path.");

        Dictionary<ZnodePath, ExportedZnode> znodes = [];
        foreach (JsonElement element in list.EnumerateArray())
        {
            try
            {
                ExportedZnode znode = ParseZnode(element, withAcl);
                if (!znode.Path.IsAtOrBelow(root))
                    throw CliException.Usage($"{znode.Path} is not under the root {root}.");
                if (!znodes.TryAdd(znode.Path, znode))
                    throw CliException.Usage($"{znode.Path} is listed twice.");
            }
            catch (CliException e)
            {
                throw CliException.Usage(Invariant($"{name}, znode {znodes.Count + 1}: {e.Message}"), e);
            }
        }

        EffectiveAcl? inherited = withAcl && top.TryGetProperty("inherited", out JsonElement source) ? ParseInherited(source, name) : null;
        return new(root, [.. znodes.Values]) { Inherited = inherited };
    }

    public ExportFile MoveTo(ZnodePath root) => this with
    {
        Root = root,
        Znodes = [.. Znodes.Select(z => z with { Path = z.Path == Root ? root : root.Child(z.Path.Value[(Root.IsRoot ? 0 : Root.Value.Length)..]) })],
    };

    private static EffectiveAcl ParseInherited(JsonElement element, string name)
    {
        CliException Invalid() => CliException.Usage($"{name}: \"inherited\" needs a path in \"from\" and an array of scheme:id in \"readers\".");

        if (element.ValueKind != JsonValueKind.Object)
            throw Invalid();
        if (!element.TryGetProperty("from", out JsonElement from) || !ZnodePath.TryParse(Text(from, "from"), null, out ZnodePath owner))
            throw Invalid();
        if (!element.TryGetProperty("readers", out JsonElement readers) || readers.ValueKind != JsonValueKind.Array)
            throw Invalid();

        return new(owner, [.. readers.EnumerateArray().Select(reader =>
            Text(reader, "readers").Split(':', 2) is [var scheme, var id] ? new Acl(Permissions.Read, scheme, id) : throw Invalid())]);
    }

    private static ExportedZnode ParseZnode(JsonElement element, bool withAcl)
    {
        if (element.ValueKind != JsonValueKind.Object)
            throw CliException.Usage("It must be an object with a \"path\".");

        string? path = null;
        byte[]? data = null;
        IReadOnlyList<Acl>? acl = null;
        foreach (JsonProperty property in element.EnumerateObject().Where(static p => p.Value.ValueKind != JsonValueKind.Null))
        {
            switch (property.Name)
            {
                case "path":
                    path = Text(property.Value, "path");
                    break;
                case "value" or "base64" when data is not null:
                    throw CliException.Usage("It has more than one value.");
                case "value":
                    data = Encoding.UTF8.GetBytes(Text(property.Value, "value"));
                    break;
                case "base64":
                    data = ValueInput.FromBase64(Text(property.Value, "base64"));
                    break;
                case "acl":
                    acl = withAcl ? ParseAcl(property.Value) : null;
                    break;
                default:
                    throw CliException.Usage($"The property \"{property.Name}\" is unknown. Use path, value, base64 and acl.");
            }
        }

        return ZnodePath.Violation(path) is { } reason
            ? throw CliException.Usage($"The path '{path}' is not valid: {reason}.")
            : new(new(path!), data ?? [], acl);
    }

    private static Acl[] ParseAcl(JsonElement list)
    {
        try
        {
            return list.ValueKind == JsonValueKind.Array && list.GetArrayLength() > 0
                ? AclText.Parse(list.EnumerateArray().Select(static entry => Text(entry, "acl")))
                : throw CliException.Usage("\"acl\" must be an array with at least one entry.");
        }
        catch (CliException e)
        {
            throw CliException.Usage($"{e.Message} To import without ACLs, pass --no-acl.", e);
        }
    }

    private static string Text(JsonElement element, string name)
    {
        try
        {
            return element.GetString() ?? "";
        }
        catch (InvalidOperationException e)
        {
            throw CliException.Usage($"\"{name}\" must be valid text in double quotes.", e);
        }
    }
}
