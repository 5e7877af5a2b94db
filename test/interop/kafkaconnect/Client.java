import java.util.Map;
import org.sourcelab.kafka.connect.apiclient.*;
import org.sourcelab.kafka.connect.apiclient.request.dto.*;

/** Manages a connector with AKHQ's client library: java -ea Client.java URL. The token is in NYALA_TOKEN. */
public class Client {
    public static void main(String[] args) throws Exception {
        var client = new KafkaConnectClient(new Configuration(args[0]).useBasicAuth("me", System.getenv("NYALA_TOKEN")));
        assert client.getConnectServerVersion().getVersion().equals("4.3.0");
        String plugin = client.getConnectorPlugins().iterator().next().getClassName();
        var form = client.validateConnectorPluginConfig(new ConnectorPluginConfigDefinition(
            plugin.substring(plugin.lastIndexOf('.') + 1), Map.of("connector.class", plugin, "topics", "any")));
        assert form.getConfigs().stream().anyMatch(c -> c.getDefinition().getName().equals("table") && !c.getValue().getErrors().isEmpty());

        var config = Map.of("connector.class", plugin, "topics", "app-events", "table", "ids");
        assert client.addConnector(new NewConnectorDefinition("akhq", config)).getTasks().size() == 1;
        assert client.updateConnectorConfig("akhq", client.getConnectorConfig("akhq")).getConfig().get("table").equals("ids");
        assert client.getConnectorsWithAllExpandedMetadata().getStatusForConnector("akhq").getType().equals("sink");
        assert client.getConnectorTasks("akhq").size() == 1;
        assert client.pauseConnector("akhq");
        for (int i = 0; !client.getConnectorTaskStatus("akhq", 0).getState().equals("PAUSED"); i++) {
            assert i < 300;
            Thread.sleep(200);
        }
        assert client.resumeConnector("akhq") && client.restartConnector("akhq") && client.restartConnectorTask("akhq", 0);
        assert client.getConnectorTopics("akhq").getName().equals("akhq");
        assert client.deleteConnector("akhq") && !client.getConnectors().contains("akhq");
    }
}
