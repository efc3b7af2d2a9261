using System.Reflection;
using System.Xml.Linq;
using Coordination.Server;
using Coordination.Server.Configuration;

namespace Coordination.Architecture.Tests;

/// <summary>docs/reference/configuration.md matches the server's settings. <c>UPDATE_API=1</c> regenerates its tables.</summary>
public sealed class SettingsTests
{
    [Fact]
    public void The_configuration_reference_matches_the_code()
    {
        string document = Repository.Text(SettingsDocument.Path);
        string wanted = SettingsDocument.Tables()
            .Aggregate(document, static (text, next) => SettingsDocument.Replace(text, next.Heading, next.Table));
        if (Environment.GetEnvironmentVariable("UPDATE_API") is not null)
            File.WriteAllText(Path.Combine(Repository.Root, SettingsDocument.Path), wanted);
        else
            Assert.Equal(wanted, document);
    }

    [Fact]
    public void Every_setting_key_is_unique()
    {
        string[] names = [.. ServerSettings.Supported.SelectMany(static setting => setting.Names)];
        Assert.Equal(names.Length, names.Distinct(StringComparer.Ordinal).Count());
        Rule.HasNoViolations(names.Where(static name => ServerSettings.FindRefused(name) is { Pattern: var pattern } && pattern == name));
        Rule.HasNoViolations(names.Where(static name => ServerSettings.FindIgnored(name) is { Pattern: var pattern } && pattern == name));
    }

    [Fact]
    public void The_default_options_are_valid()
    {
        CoordinationServerOptions.ForConfigurationFile().Validate();
        new CoordinationServerOptions().Validate();
        new EmbeddedServerOptions().ToServerOptions("temporary", 0).Validate();
    }

    [Fact]
    public void Every_setting_round_trips_its_value()
    {
        CoordinationServerOptions source = CoordinationServerOptions.ForConfigurationFile();
        var violations =
            from setting in ServerSettings.Supported
            let text = setting.Show(source)
            let target = new CoordinationServerOptions()
            let shown = Applied(setting, target, text)
            where shown != text
            select $"{setting.Key}: {text} became {shown}";
        Rule.HasNoViolations(violations);
    }

    /// <summary>The XML comment of each option must state its default, so that IntelliSense shows it.</summary>
    [Theory]
    [InlineData(typeof(CoordinationServerOptions))]
    [InlineData(typeof(EnsembleOptions))]
    [InlineData(typeof(EnsembleMemberOptions))]
    [InlineData(typeof(EmbeddedServerOptions))]
    public void Every_option_documents_its_default(Type options)
    {
        XElement[] members = [.. XDocument.Load(Path.ChangeExtension(options.Assembly.Location, ".xml")).Descendants("member")];
        var violations =
            from property in options.GetProperties(BindingFlags.Public | BindingFlags.Instance)
            let member = members.FirstOrDefault(member => (string?)member.Attribute("name") == $"P:{options.FullName}.{property.Name}")
            let value = member?.Element("value")?.Value ?? ""
            where !value.Contains("Default: ", StringComparison.Ordinal)
            select $"{property.Name}: <value>{value}</value>";
        Rule.HasNoViolations(violations);
    }

    private static string Applied(ServerSetting setting, CoordinationServerOptions target, string text)
    {
        setting.Apply(target, text);
        return setting.Show(target);
    }
}
