using System.Runtime.InteropServices;
using System.Text.Json;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Settings;

/// <summary>A file such as <c>appsettings.json</c>, with the keys that .NET's JSON provider reads from it.</summary>
/// <param name="Name">What error messages call the text.</param>
internal sealed record SettingFile(string Text, string Name)
{
    /// <summary>The file size limit. Even for a UTF-32 file, it is well above what fits into one transaction.</summary>
    private const int MaxBytes = 8 * 1024 * 1024;

    private const int MaxKeyCharacters = 4 * MaxBytes;

    /// <summary>The keys. They need far more memory than the text, so a command that stores them calls <see cref="ContentFor"/> first.</summary>
    public ConfigurationValues Content => field ??= ConfigurationSnapshot.TryParse(Text, Name, out string? error) ?? throw CliException.Usage(error!);

    public static async Task<SettingFile> ReadAsync(Invocation call, string file, CancellationToken cancellationToken)
    {
        string name = InputFile.NameOf(file);
        return Parse(InputFile.DecodeUnchecked(await call.ReadFileAsync(file, MaxBytes, cancellationToken)), name);
    }

    public static SettingFile Parse(string text, string name)
    {
        // Parse here first, so that syntax errors have the same wording as in the other commands.
        using (JsonDocument document = InputFile.ParseJson(text, name))
        {
            if (SizeOfKeys(document.RootElement, 0) > MaxKeyCharacters)
                throw CliException.Usage(Invariant($"{name} has keys that are too long: together they exceed {MaxKeyCharacters:N0} characters."));
        }

        // An import can store the text with its comments.
        return new(InputFile.MarkUnreadable(text), name);
    }

    /// <summary>Returns the keys, or throws if they cannot fit into a change of the stored configuration.</summary>
    public ConfigurationValues ContentFor(StoredConfiguration stored)
    {
        RequestRoom.Require(stored, Text);
        return stored.WithStoredSpelling(Content);
    }

    /// <summary>Returns the total length of all keys. It can far exceed the file size, because keys repeat their section names.</summary>
    private static long SizeOfKeys(JsonElement element, long length) => length + element.ValueKind switch
    {
        JsonValueKind.Array => element.EnumerateArray().Sum(item => SizeOfKeys(item, length + 2)),
        JsonValueKind.Object => element.EnumerateObject()
            .Sum(property => SizeOfKeys(property.Value, length + 1 + JsonMarshal.GetRawUtf8PropertyName(property).Length)),
        _ => 0,
    };
}
